package rpc

import "sync"

// callWorker sends a worker to the connection if it has calls to start or output to write, and no
// worker is on its way. It never waits for the client.
func (c *conn) callWorker() {
	if !c.canStart() && !c.canWrite() {
		c.leaveIfDrained()
	} else if !c.called && (!c.ended || c.resumable.first != nil) {
		c.called = true
		c.server.workers.start(c)
	}
}

// canStart reports whether a call may start or resume. A call counts until it has ended, also if
// the client has reset its stream. So rapid resets cannot pile up work.
func (c *conn) canStart() bool {
	return c.resumable.first != nil ||
		c.waiting.first != nil && c.busy < int(c.server.cfg.MaxStreams)
}

// work runs the calls that wait, one after the other, and then writes their answers together.
//
// A handler or a write may block. So the worker first calls another one for the rest of the work.
// If nothing blocks, the first worker is done before the second one runs.
func (c *conn) work() {
	c.mu.Lock()
	c.called = false
	for first := true; ; first = false {
		if c.canWrite() && (first || !c.canStart() || c.hasMuchOutput()) {
			c.writing = true
			c.callWorker()
			c.flush()
		}
		if !c.canStart() {
			c.leaveIfDrained()
			c.mu.Unlock()
			return
		}
		if s := c.resumable.pop(); s != nil {
			c.callWorker()
			s.resume()
			continue
		}
		s := c.waiting.first
		s.leaveList()
		c.busy++
		c.callWorker()
		s.run()
	}
}

// workers keeps idle goroutines, because their stacks have grown to the size that handlers need.
type workers struct {
	running sync.WaitGroup

	mu      sync.Mutex
	idle    []chan *conn // the last one has worked most recently, so its stack is in the cache
	stopped bool
}

// start sends a worker to a connection. It does not wait.
func (w *workers) start(c *conn) {
	w.mu.Lock()
	if n := len(w.idle); n > 0 {
		next := w.idle[n-1]
		w.idle = w.idle[:n-1]
		w.mu.Unlock()
		next <- c
		return
	}
	w.mu.Unlock()
	w.running.Add(1)
	go w.work(c)
}

func (w *workers) work(c *conn) {
	defer w.running.Done()
	next := make(chan *conn, 1)
	for ; c != nil; c = <-next {
		c.work()
		if !w.rest(next) {
			return
		}
	}
}

// rest adds a worker to the idle ones. It returns false if the worker must end instead.
func (w *workers) rest(next chan *conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped || len(w.idle) == maxIdleWorkers {
		return false
	}
	w.idle = append(w.idle, next)
	return true
}

// stop ends the idle workers. The others end with their calls.
func (w *workers) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, next := range w.idle {
		close(next)
	}
	w.idle, w.stopped = nil, true
}
