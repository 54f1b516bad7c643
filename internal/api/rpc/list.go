package rpc

// streamList is a queue of streams that needs no allocations. A stream is in at most one list.
type streamList struct {
	first *stream
	last  *stream
}

// links is the place of a stream in a list.
type links struct {
	list *streamList // nil if the stream is in none
	prev *stream
	next *stream
}

func (l *streamList) push(s *stream) {
	s.links = links{list: l, prev: l.last}
	if l.last == nil {
		l.first = s
	} else {
		l.last.next = s
	}
	l.last = s
}

// leaveList removes a stream from its list, if it is in one.
func (s *stream) leaveList() {
	if s.list == nil {
		return
	}
	if s.prev == nil {
		s.list.first = s.next
	} else {
		s.prev.next = s.next
	}
	if s.next == nil {
		s.list.last = s.prev
	} else {
		s.next.prev = s.prev
	}
	s.links = links{}
}

// readyQueue is a queue of streams that no stream leaves early. A stream in it may also be in a
// streamList.
type readyQueue struct {
	first *stream
	last  *stream
}

func (q *readyQueue) push(s *stream) {
	if q.first == nil {
		q.first = s
	} else {
		q.last.nextReady = s
	}
	q.last = s
}

// pop returns nil if the queue is empty.
func (q *readyQueue) pop() *stream {
	s := q.first
	if s != nil {
		q.first, s.nextReady = s.nextReady, nil
	}
	if q.first == nil {
		q.last = nil
	}
	return s
}
