// Package audit writes a log of all calls: who called, from where, and with which result. The log
// is a file of JSON lines, rotated by size. The record of a call is handed to the file before the
// response is handed to the caller.
//
// The package never gets a secret, and does not know protocols: servers describe their calls.
package audit

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"gopkg.in/natefinch/lumberjack.v2"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

// Config says where and how the log is written.
type Config struct {
	Path  string
	Level string // lowest class of calls in the log: all, writes or admin
	// MaxSize is the maximum size of the file in MiB, MaxBackups the number of old files that are
	// kept, and MaxAge the number of days for which they are kept; 0 stands for no limit.
	MaxSize    int
	MaxBackups int
	MaxAge     int
	Compress   bool // compress old files with gzip
	NoAuthors  bool // keep no writes in memory for Authors
	Logger     *slog.Logger
	Registry   prometheus.Registerer
}

const (
	// maxQueued bounds the lines that wait to be written, in bytes. While the queue is full,
	// Write waits.
	maxQueued = 1 << 20
	// maxWrite bounds the size of one write, in bytes. It is well below the smallest size of a
	// file.
	maxWrite    = 256 << 10
	repeatEvery = 10 * time.Second // interval between two warnings that the file cannot be written
	closeWithin = 5 * time.Second
)

// Log is an audit log. One goroutine writes the file, until Close.
type Log struct {
	cfg   Config
	level Class
	out   io.WriteCloser

	mu      sync.Mutex
	waiting []byte
	space   chan struct{} // closed when the queue has space again; nil if no call waits
	newest  []byte        // the begin of the last queued line, with its time
	closed  bool
	wake    chan struct{}
	ended   chan struct{}

	// These fields belong to the goroutine.
	lost     int // number of lost records since the last successful write
	torn     bool
	messaged time.Time

	records prometheus.Counter
	losses  prometheus.Counter
	repeats repeats
	recent  recent

	opened    time.Time
	resumed   atomic.Int64 // the revision of Resume, until recall has read the files
	recalling sync.Mutex
}

// Open opens the file and starts the log. It creates the directory, as a member creates its data
// directory. If the file cannot be written, the caller learns it at once.
func Open(cfg Config) (*Log, error) {
	if err := os.MkdirAll(filepath.Dir(cfg.Path), 0o700); err != nil {
		return nil, fmt.Errorf("--audit-log: %w: create that directory for the user of the member, "+
			"or name another file", err)
	}
	f, err := os.OpenFile(cfg.Path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("--audit-log: %w", err)
	}
	if err := f.Close(); err != nil {
		return nil, fmt.Errorf("--audit-log: %w", err)
	}
	return newLog(
		cfg,
		logging.NewRotatingFile(&lumberjack.Logger{
			Filename:   cfg.Path,
			MaxSize:    cfg.MaxSize,
			MaxBackups: cfg.MaxBackups,
			MaxAge:     cfg.MaxAge,
			Compress:   cfg.Compress,
		}),
	), nil
}

func newLog(cfg Config, out io.WriteCloser) *Log {
	l := &Log{
		cfg:   cfg,
		level: levels[cfg.Level],
		out:   out,
		wake:  make(chan struct{}, 1),
		ended: make(chan struct{}),
		records: prometheus.NewCounter(
			prometheus.CounterOpts{
				Name: "cairn_audit_records_total",
				Help: "Records of the audit log.",
			},
		),
		losses: prometheus.NewCounter(
			prometheus.CounterOpts{
				Name: "cairn_audit_lost_records_total",
				Help: "Records that could not be written to the audit log.",
			},
		),
	}
	l.opened = time.Now()
	if cfg.Registry != nil {
		cfg.Registry.MustRegister(l.records, l.losses)
	}
	go l.run()
	return l
}

// Wants reports whether a call of a class gets a record. Calls whose caller was refused always
// get one.
func (l *Log) Wants(c Class, refused bool) bool { return c >= l.level || refused }

// Write writes a record if the level of the log includes its class. While the queue is full, it
// waits: a busy log loses nothing.
func (l *Log) Write(r *Record) {
	if !l.Wants(r.Class, r.Refused) {
		return
	}
	if r.Nobody {
		if l.repeats.counts(r) {
			return
		}
		if n := len(r.keys); n > keysOfNobody {
			r.keys, r.left = r.keys[:keysOfNobody], r.left+n-keysOfNobody
		}
	}
	now := time.Now()
	if !l.cfg.NoAuthors {
		l.recent.add(r, now)
	}
	l.add(encode(r.line(now)))
}

// notice is a line about the log itself.
type notice struct {
	Time   string `json:"ts"`
	API    string `json:"api"`
	Method string `json:"method"`
	Member string `json:"member,omitempty"`
	Level  string `json:"level,omitempty"`
	Lost   int    `json:"lost_records,omitempty"`
}

// Note writes that the member starts or stops.
func (l *Log) Note(what, member string) {
	l.add(
		encode(
			notice{
				Time:   time.Now().UTC().Format(timeForm),
				API:    "server",
				Method: what,
				Member: member,
				Level:  l.cfg.Level,
			},
		),
	)
}

func (l *Log) add(b []byte) {
	l.mu.Lock()
	for len(l.waiting) > 0 && len(l.waiting)+len(b) > maxQueued && !l.closed {
		if l.space == nil {
			l.space = make(chan struct{})
		}
		space := l.space
		l.mu.Unlock()
		<-space
		l.mu.Lock()
	}
	closed := l.closed
	if !closed {
		l.keepOrder(b)
		l.waiting = append(l.waiting, b...)
	}
	l.mu.Unlock()
	if closed {
		l.losses.Inc()
		return
	}
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// keepOrder gives a line the present time if a later one has overtaken it on its way to the queue.
// A reader that pages by time would skip lines otherwise. The caller holds mu.
func (l *Log) keepOrder(line []byte) {
	const field = len(`{"ts":"`)
	begin := line[:field+len("2006-01-02T15:04:05.000000Z")]
	if bytes.Compare(begin, l.newest) < 0 {
		copy(begin[field:], time.Now().UTC().Format(timeForm))
	}
	l.newest = append(l.newest[:0], begin...)
}

// Close writes the queue and closes the file. It gives up if the disk does not respond. Later
// records are lost.
func (l *Log) Close() error {
	l.mu.Lock()
	l.closed = true
	l.free()
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
	select {
	case <-l.ended:
		return l.out.Close()
	case <-time.After(closeWithin):
		return errors.New("audit: the file takes too long to be written")
	}
}

// free wakes the calls that wait for space in the queue. The caller holds mu.
func (l *Log) free() {
	if l.space != nil {
		close(l.space)
		l.space = nil
	}
}

func (l *Log) run() {
	defer close(l.ended)
	var spare []byte
	t := time.NewTicker(period)
	defer t.Stop()
	for {
		var more []byte
		select {
		case <-l.wake:
		case now := <-t.C:
			more = l.repeats.end(now)
		}
		l.mu.Lock()
		closed := l.closed
		if closed {
			more = l.repeats.end(time.Now())
		}
		batch := append(l.waiting, more...)
		l.waiting = spare[:0]
		l.free()
		l.mu.Unlock()
		for rest := batch; len(rest) > 0; {
			n := piece(rest)
			l.put(rest[:n])
			rest = rest[n:]
		}
		spare = batch
		if closed {
			return
		}
	}
}

// piece returns the number of bytes for the next write: whole lines, and at least one.
func piece(b []byte) int {
	end := 0
	for end < len(b) {
		n := end + lineLength(b[end:])
		if end > 0 && n > maxWrite {
			break
		}
		end = n
	}
	return end
}

func lineLength(b []byte) int {
	for i, c := range b {
		if c == '\n' {
			return i + 1
		}
	}
	return len(b)
}

// put writes whole lines. It counts lost lines, and notes their number in the file when it can
// write again.
func (l *Log) put(b []byte) {
	lines := 0
	for rest := b; len(rest) > 0; lines++ {
		rest = rest[lineLength(rest):]
	}
	out := b
	if l.lost > 0 || l.torn {
		var head []byte
		if l.torn {
			head = append(head, '\n')
		}
		if l.lost > 0 {
			head = append(
				head,
				encode(
					notice{
						Time:   time.Now().UTC().Format(timeForm),
						API:    "server",
						Method: "lost",
						Lost:   l.lost,
					},
				)...)
		}
		out = append(head, b...)
	}
	n, err := l.out.Write(out)
	if err == nil {
		l.records.Add(float64(lines))
		l.lost, l.torn = 0, false
		return
	}
	l.torn = l.torn && n == 0 || n > 0
	l.lost += lines
	l.losses.Add(float64(lines))
	if now := time.Now(); now.Sub(l.messaged) >= repeatEvery {
		l.messaged = now
		l.cfg.Logger.Error("the audit log cannot be written", "path", l.cfg.Path, "lost-records", l.lost,
			"error", err.Error())
	}
}
