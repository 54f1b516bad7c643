package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const (
	// pipelineQueue limits the messages that wait for the pipeline of one peer. Further messages
	// are dropped, and raft is told.
	pipelineQueue = 64
	// Proposals are dropped earlier, so that raft's other messages find room.
	pipelineProposals = pipelineQueue / 2
	// pipelineWorkers limits the requests that send to one peer at the same time.
	pipelineWorkers = 4
	// The timeout of a request assumes that at least slowestRate bytes are sent in a second.
	slowestRate = 1 << 20
)

// pipeline sends messages for which there is no stream, each one in a request of its own. It starts
// workers when messages arrive. They end when no message is left.
//
// Proposals go one at a time. The leader drops a proposal that a later one has overtaken, so a
// large one would lose against small ones again and again.
type pipeline struct {
	p       *peer
	mu      sync.Mutex
	queue   []*raftpb.Message
	workers int
	stopped bool
	// proposing is set while a worker sends a proposal.
	proposing bool
}

func (s *pipeline) push(m *raftpb.Message) {
	s.mu.Lock()
	full := len(s.queue) >= pipelineQueue || isProposal(m) && len(s.queue) >= pipelineProposals
	start := false
	if !s.stopped && !full {
		s.queue = append(s.queue, m)
		if start = s.workers < pipelineWorkers; start {
			s.workers++
		}
	}
	s.mu.Unlock()
	if full {
		s.p.dropped(1)
	}
	if start && !s.p.t.spawn(s.work) {
		s.stop()
	}
}

func (s *pipeline) stop() {
	s.mu.Lock()
	s.stopped, s.queue = true, nil
	s.mu.Unlock()
}

func isProposal(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgProp }

// next returns the next message for a worker, or nil if the worker has to end. sent is the worker's
// previous message, nil at its start.
func (s *pipeline) next(sent *raftpb.Message) *raftpb.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proposing = s.proposing && !isProposal(sent)
	i := slices.IndexFunc(s.queue, func(m *raftpb.Message) bool {
		return !s.proposing || !isProposal(m)
	})
	if i < 0 {
		s.workers--
		return nil
	}
	m := s.queue[i]
	s.queue = slices.Delete(s.queue, i, i+1)
	s.proposing = s.proposing || isProposal(m)
	return m
}

func (s *pipeline) work() {
	p := s.p
	for m := s.next(nil); m != nil; m = s.next(m) {
		began := time.Now()
		n, err := s.post(m)
		if isAppend(m) {
			p.appended(1, n, began, err)
		}
		if err == nil {
			p.activated()
			p.peerMetrics.sent(n)
			continue
		}
		if p.ctx.Err() == nil {
			p.failed("write", "pipeline", err)
			p.dropped(1)
		}
	}
}

// post sends one message and returns its size.
func (s *pipeline) post(m *raftpb.Message) (int, error) {
	p := s.p
	body, err := proto.Marshal(m)
	if err != nil {
		return 0, err
	}
	limit := p.t.cfg.DialTimeout + p.t.cfg.WriteTimeout + p.t.cfg.ReadTimeout +
		time.Duration(len(body)/slowestRate)*time.Second
	ctx, cancel := context.WithTimeout(p.ctx, limit)
	defer cancel()
	return len(body), p.post(ctx, p.t.pipeline, pathRaft, "application/protobuf",
		bytes.NewReader(body))
}

// post sends a body to the peer and evaluates the response.
func (p *peer) post(
	ctx context.Context, way *transports, path, contentType string, body io.Reader,
) error {
	_, err := p.exchange(ctx, way, path, contentType, body)
	return err
}

// exchange is post that also returns the status of the response, or 0 if none has arrived.
func (p *peer) exchange(
	ctx context.Context, way *transports, path, contentType string, body io.Reader,
) (status int, err error) {
	u, contactCount := p.addrs.pick(), p.status.contactCount()
	if u == nil {
		return 0, errors.New("peer: no address is known")
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, at(u, path), body)
	if err != nil {
		return 0, err
	}
	req.Header = p.t.me.head.Clone()
	req.Header.Set("Content-Type", contentType)
	resp, err := way.RoundTrip(req)
	if err != nil {
		p.connectFailed(u, errors.Is(err, syscall.ECONNREFUSED), contactCount)
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxHeaderBytes))
	status = resp.StatusCode
	switch {
	case err != nil:
		status = 0
	case status == http.StatusNoContent || status == http.StatusAccepted && path == pathPiece:
		return status, nil
	case status == http.StatusForbidden && bytes.Contains(text, []byte(textMismatch)):
		// Another member listens at this address now. etcd stops sending in this case as well.
		err = errOtherMember
	case status == http.StatusForbidden:
		p.reportRemoved()
		err = errRemoved
	case status == http.StatusPreconditionFailed:
		err = precondition(text)
	default:
		err = fmt.Errorf("peer: unexpected status %s: %.200q", resp.Status, bytes.TrimSpace(text))
	}
	p.connectFailed(u, false, contactCount)
	return status, err
}
