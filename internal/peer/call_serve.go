package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/peer/admission"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// nameCalls is the name of the stream of calls in its path.
	nameCalls = "calls"
	// callsProtocol has the level of the frames. It is the value of headerCalls, too.
	callsProtocol = "cairn-calls/1"
	// maxServedCalls bounds the calls of a stream that wait for this member, also those that the
	// other side has given up.
	maxServedCalls = 8 * maxOpenLeases
)

var errNotAdmitted = errors.New("peer: the sender is no longer admitted")

// Callee answers the calls of other members. No method may wait for a disk or another member. Each
// calls answer once, on any goroutine, and answer does not wait either.
type Callee interface {
	// Renew is Member.Renew. It may keep ids.
	Renew(via wire.Forwarder, ids []int64, answer func(ttlSeconds []int64, err error))
	// Witness gives what this member knows of all members.
	Witness(answer func(cluster.Witness, error))
	// Work follows the calls that have come together. They may wait until then.
	Work()
}

// callServer is the side of a stream of calls that answers.
type callServer struct {
	p      *peer
	sender admission.Sender
	out    callWriter
	open   atomic.Int32
}

// serveCalls takes over the connection of an admitted request, and answers calls until it ends.
func (t *Transport) serveCalls(
	w http.ResponseWriter, r *http.Request, p *peer, sender admission.Sender,
) {
	if r.Header.Get("Upgrade") != callsProtocol { // a proxy on the way has removed it
		http.Error(w, "the stream of calls needs the header Upgrade", http.StatusUpgradeRequired)
		return
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "streams are served over HTTP/1.1 only", http.StatusHTTPVersionNotSupported)
		return
	}
	conn, raw := withSocket(conn)
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Time{})
	s := &callServer{p: p, sender: sender, out: callWriter{conn: conn, raw: raw, spawn: t.spawn}}
	defer s.out.close()
	defer context.AfterFunc(p.ctx, s.out.close)()
	if old := p.callServer.Swap(s); old != nil {
		old.out.close()
	}
	defer p.callServer.CompareAndSwap(s, nil)

	_, err = fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n"+
		"Upgrade: %s\r\n%s: %s\r\n\r\n", callsProtocol, headerCluster, t.me.cluster)
	if err == nil {
		err = s.read(conn)
	}
	p.log.Debug("a stream of calls of remote peer has ended", "error", err.Error())
}

// read serves the questions that have come together, and then lets the member work on them.
func (s *callServer) read(conn io.Reader) error {
	questions, callee := newCallReader(conn), s.p.t.cfg.Callee
	for {
		f, err := questions.next()
		if err != nil {
			return err
		}
		if !s.p.admits(s.sender) { // as each request is judged
			return errNotAdmitted
		}
		s.serve(f)
		for err == nil && questions.hasNext() {
			if f, err = questions.next(); err == nil {
				s.serve(f)
			}
		}
		callee.Work()
		if err != nil {
			return err
		}
	}
}

func (s *callServer) serve(f callFrame) {
	callee, number := s.p.t.cfg.Callee, f.number
	switch {
	case s.open.Add(1) > maxServedCalls:
		s.reply(number, nil, wire.OverloadLeaseRequests)
	case f.kind == callRenew:
		via, ids, err := decodeRenewals(uint64(s.p.id), f.body)
		if err != nil {
			s.reply(number, nil, err)
			return
		}
		callee.Renew(via, ids, func(ttls []int64, err error) {
			s.reply(number, encodeNumbers(ttls), err)
		})
	case f.kind == callWitness:
		callee.Witness(func(w cluster.Witness, err error) {
			body, _ := json.Marshal(witnessBody{witnessVersion, w}) // it has only numbers and texts
			s.reply(number, body, err)
		})
	default: // a later release may ask more
		s.reply(number, nil, errCallKind)
	}
}

func (s *callServer) reply(number uint64, body []byte, err error) {
	if err == nil && len(body) > maxCallBody {
		err = errTooLarge
	}
	f := callFrame{callAnswer, number, body}
	if err != nil {
		f.kind, f.body = callRefusal, fmt.Appendf(nil, "%.100s", err)
	}
	s.out.send(f, int(s.open.Add(-1)))
}
