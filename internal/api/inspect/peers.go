package inspect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// PeerPath is the path of the peer port below which members ask each other. Only members get
// answers there.
const PeerPath = "/cairn/inspect/"

const (
	askWithin   = time.Second
	maxQuestion = 4 << 20  // bytes
	maxReply    = 16 << 20 // bytes
)

// question is something that each member knows for itself. Questions and answers are JSON.
type question[Q, A any] struct {
	name   string
	within time.Duration // 0 for askWithin
	answer func(s *Server, ctx context.Context, q *Q) (*A, error)
}

// reply is what one member has answered.
type reply[A any] struct {
	member cluster.Member
	answer *A // nil if there is none
	err    error
	asked  time.Time
	took   time.Duration
}

// asked has the questions that members may ask.
var asked = map[string]interface {
	serve(s *Server, w http.ResponseWriter, r *http.Request)
}{
	reportQuestion.name:   reportQuestion,
	authorsQuestion.name:  authorsQuestion,
	watchersQuestion.name: watchersQuestion,
	keyWatchQuestion.name: keyWatchQuestion,
	leasesQuestion.name:   leasesQuestion,
	leftQuestion.name:     leftQuestion,
	ownersQuestion.name:   ownersQuestion,
	auditQuestion.name:    auditQuestion,
	ratesQuestion.name:    ratesQuestion,
	timelineQuestion.name: timelineQuestion,
}

// Questions lists the paths below PeerPath, in any order.
func Questions() []string { return slices.Collect(maps.Keys(asked)) }

// ServePeer answers the question of another member, below PeerPath.
func (s *Server) ServePeer(w http.ResponseWriter, r *http.Request) {
	x, ok := asked[strings.TrimPrefix(r.URL.Path, PeerPath)]
	if !ok || r.Method != http.MethodPost {
		http.NotFound(w, r)
		return
	}
	x.serve(s, w, r)
}

func (x question[Q, A]) serve(s *Server, w http.ResponseWriter, r *http.Request) {
	q := new(Q)
	body := http.MaxBytesReader(w, r.Body, maxQuestion)
	if err := json.NewDecoder(body).Decode(q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), x.limit())
	defer cancel()
	a, err := x.answer(s, ctx, q)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(a)
}

func (x question[Q, A]) limit() time.Duration { return cmp.Or(x.within, askWithin) }

// askAll asks all members at once, this one as well. The replies are in the order of the names.
func (x question[Q, A]) askAll(ctx context.Context, s *Server, q *Q) []reply[A] {
	members := slices.Clone(s.member.View().Cluster.Members())
	slices.SortFunc(members, func(a, b cluster.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	ctx, cancel := context.WithTimeout(ctx, x.limit())
	defer cancel()
	out := make([]reply[A], len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			out[i] = reply[A]{member: m, asked: time.Now()}
			out[i].answer, out[i].err = x.ask(ctx, s, m, q)
			out[i].took = time.Since(out[i].asked)
		})
	}
	wg.Wait()
	return out
}

// ErrUnknownQuestion says that a member does not have the route of a question.
var ErrUnknownQuestion = errors.New("is an etcd, or an older cairn: it cannot answer this")

var errNotStarted = errors.New("was added and has never been started")

// ask asks one member at its peer URLs, one after the other.
func (x question[Q, A]) ask(ctx context.Context, s *Server, m cluster.Member, q *Q) (*A, error) {
	if m.ID == s.member.MemberID() {
		return x.answer(s, ctx, q)
	}
	err := errNotStarted
	if m.Name == "" {
		return nil, err
	}
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	for _, url := range m.PeerURLs {
		var a *A
		if a, err = x.post(ctx, s.cfg.Others, url, body); err == nil {
			return a, nil
		}
	}
	return nil, err
}

func (x question[Q, A]) post(
	ctx context.Context, send func(*http.Request) (*http.Response, error), url string, body []byte,
) (*A, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost,
		strings.TrimSuffix(url, "/")+PeerPath+x.name, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := send(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxReply+1))
	switch {
	case err != nil:
		return nil, err
	case resp.StatusCode == http.StatusNotFound:
		return nil, ErrUnknownQuestion
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("answers %s: %.200q", resp.Status, bytes.TrimSpace(b))
	case len(b) > maxReply:
		return nil, fmt.Errorf("its answer is larger than %d bytes", maxReply)
	}
	a := new(A)
	return a, json.Unmarshal(b, a)
}
