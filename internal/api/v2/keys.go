package v2

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/api/overload"
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Log is the part of the member that /v2/keys needs besides its state.
type Log interface {
	// Propose puts a command into the log and waits for its effect.
	Propose(ctx context.Context, q machine.Request) (machine.Result, error)
	Paths() *watch.Paths
	// Term returns the present term of raft.
	Term() uint64
}

// Keys serves /v2/keys.
type Keys struct {
	Backend
	log  Log
	auth *access.HTTP
	now  func() time.Time
	id   string // ID of the cluster
	// MaxForm bounds the size of a form in bytes; 0 stands for 10 MiB. It must not change while
	// requests are served.
	MaxForm int64
	// Health returns whether the member can serve, and a channel that is closed at the next change.
	Health func() (wire.Health, <-chan struct{})
	// Processors lets listings take turns. It must not change while requests are served.
	Processors *fair.Processors
	// Overloads counts refusals. It must not change while requests are served.
	Overloads *overload.Counter

	reads   readCounts
	metrics *keyMetrics
	recent  [recentEvents]atomic.Pointer[encodedEvent]
}

// recentEvents is the number of encoded events that are kept for other watchers.
const recentEvents = 64

type encodedEvent struct {
	event *v2tree.Event
	json  []byte
}

// event encodes an event for a watcher. Watchers share the encoded form, unless the event has a
// time to live and its time is unknown.
func (k *Keys) event(e *v2tree.Event) []byte {
	if e.Time == 0 && (e.Node.Expires != 0 || e.Prev != nil && e.Prev.Expires != 0) {
		return appendEvent(nil, e, k.now().UnixNano(), nil)
	}
	slot := &k.recent[e.Index%recentEvents]
	if x := slot.Load(); x != nil && x.event == e {
		return x.json
	}
	x := &encodedEvent{e, appendEvent(nil, e, 0, nil)}
	slot.Store(x)
	return x.json
}

// sinkFor returns a sink if an event has long values, and otherwise nil.
func sinkFor(w io.Writer, e *v2tree.Event) *sink {
	if len(e.Node.Value) <= passFrom && (e.Prev == nil || len(e.Prev.Value) <= passFrom) {
		return nil
	}
	return &sink{write: func(b []byte) error {
		_, err := w.Write(b)
		return err
	}}
}

// writeEvent sends an event to a watcher.
func (k *Keys) writeEvent(w io.Writer, e *v2tree.Event) (err error) {
	if out := sinkFor(w, e); out != nil {
		return out.write(appendEvent(nil, e, k.now().UnixNano(), out))
	}
	_, err = w.Write(k.event(e))
	return err
}

// NewKeys returns the handler.
func NewKeys(b Backend, l Log, a *access.HTTP, clusterID string) *Keys {
	return &Keys{
		Backend: b,
		Health:  alwaysWell,
		log:     l,
		auth:    a,
		now:     time.Now,
		id:      clusterID,
		metrics: newKeyMetrics(),

		Processors: fair.NewProcessors(1, b.RequestTimeout()), // a member sets the queue of v3
		Overloads:  overload.NewCounter(nil),
	}
}

// treePrefix comes before the path of a key in the commands of the log, as in etcd.
const treePrefix = "/1"

// etcdForm is the size of the largest form that etcd accepts.
const etcdForm = 10 << 20

func (k *Keys) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Etcd-Cluster-Id", k.id)
	most := min(cmp.Or(k.MaxForm, defaultForm), etcdForm)
	if err := k.checkForm(r, most); err != nil {
		rest := io.Reader(r.Body)
		if b, ok := r.Body.(interface{ Rest() io.Reader }); ok {
			rest = b.Rest() // the rest takes no memory
		}
		// many clients read the response only when they have sent everything
		_, _ = io.CopyN(io.Discard, rest, most+1)
		k.fail(w, err)
		return
	}
	if r.ContentLength < 0 {
		r.Body = http.MaxBytesReader(w, r.Body, most)
	}
	q, err := parseKeyRequest(r, k.now)
	if err != nil {
		keyError(w, err)
		return
	}
	if k.redirect(w, r) {
		return
	}
	if rec := access.RecordOf(w); rec != nil {
		rec.Recursive = q.recursive
	}
	write := r.Method != http.MethodGet && r.Method != http.MethodHead
	need := &access.KeyRequest{Path: q.asSent, Write: write, Recursive: q.recursive, Waits: q.wait,
		Mirrored: q.mirrorNeeds}
	if err := k.auth.AllowKey(r, need); err != nil {
		k.fail(w, unauthorized(err))
		return
	}
	q.quorum = q.quorum && r.Method == http.MethodGet
	if q.wait && !q.quorum { // with quorum, wait is ignored (K-41)
		k.watch(w, r, q, need)
		return
	}
	end := k.metrics.begun(r.Method, q.quorum)
	who := fair.Sender(need.User, r.RemoteAddr)
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		err = k.get(w, r, q, who)
	} else {
		err = k.change(w, r, q, who)
	}
	if end(err); err != nil {
		k.fail(w, err)
	}
}

var errCancelled error = &refusal{codeRaftInternal, "etcdserver: request cancelled"}

// fail is keyError for an error that may come from a gate.
func (k *Keys) fail(w http.ResponseWriter, err error) {
	k.Overloads.Count(err)
	keyError(w, err)
}

// smallForm is the size of the largest form that is read before its sender is checked.
const smallForm = 64 << 10

// checkForm checks the size and the sender of a form that is not read yet.
func (k *Keys) checkForm(r *http.Request, most int64) error {
	if r.ContentLength > most {
		return badForm(&http.MaxBytesError{Limit: most})
	}
	small := 0 <= r.ContentLength && r.ContentLength <= smallForm
	if small || r.Method != http.MethodPut && r.Method != http.MethodPost {
		return nil
	}
	path := strings.TrimPrefix(r.URL.Path, access.KeysPath)
	least := keyRequest{method: r.Method, path: v2tree.Clean(path)}
	// With Waits, this check does not count for the rate.
	if err := k.auth.AllowKey(r, &access.KeyRequest{Path: path, Write: true, Waits: true,
		Mirrored: least.mirrorNeeds}); err != nil {
		return unauthorized(err)
	}
	return nil
}

// mirrorNeeds returns the permissions that a write needs in the v3 API, where the mirror repeats
// it.
func (q *keyRequest) mirrorNeeds(prefix string) []auth.Need {
	switch {
	case q.method == http.MethodPost:
		return machine.MirrorNeeds(prefix, q.path, machine.Below)
	case q.dir || q.recursive || q.ttl != nil: // a time to live may be that of a directory
		return machine.MirrorNeeds(prefix, q.path, machine.KeyAndBelow)
	}
	return machine.MirrorNeeds(prefix, q.path, machine.KeyAlone)
}

// unauthorized converts an error of package access to an error of /v2/keys.
func unauthorized(err error) error {
	switch {
	case errors.Is(err, access.ErrDenied), errors.Is(err, access.ErrMirrored):
		return &refusal{codeUnauthorized, err.Error()}
	case errors.Is(err, password.ErrTooMany):
		return wire.OverloadLogins
	}
	return &refusal{codeRaftInternal, err.Error()}
}

// head sets the headers of a successful response.
func (k *Keys) head(w http.ResponseWriter, index uint64) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("X-Etcd-Index", strconv.FormatUint(index, 10))
	h.Set("X-Raft-Index", strconv.FormatUint(k.Committed(), 10))
	h.Set("X-Raft-Term", strconv.FormatUint(k.log.Term(), 10))
}

func (k *Keys) get(w http.ResponseWriter, r *http.Request, q *keyRequest, who turns.Who) error {
	if q.quorum {
		ctx, cancel := context.WithTimeout(r.Context(), k.RequestTimeout())
		defer cancel()
		if err := k.Read(ctx); err != nil {
			return failure(err)
		}
	}
	v := k.View().Tree
	n, err := v.Get(q.path)
	k.reads.read(q.recursive, err == nil)
	if err != nil {
		return err
	}
	// A listing takes a turn for each part, and has none while it waits for its client.
	leave := func() {}
	defer func() { leave() }()
	enter := func() error {
		if !n.Dir {
			return nil
		}
		turn, err := k.Processors.Enter(r.Context(), who, passFrom)
		if err == nil {
			leave = func() { k.Processors.Leave(turn) }
		}
		return err
	}
	if err := enter(); err != nil {
		return failure(err)
	}
	passed := false
	l := listing{v: v, recursive: q.recursive, now: k.now().UnixNano()}
	l.out.write = func(b []byte) error {
		if !passed {
			passed = true
			k.head(w, v.Index)
		}
		leave()
		if _, err := w.Write(b); err != nil {
			return err
		}
		if enter() != nil {
			panic(http.ErrAbortHandler) // the client must not take a part for the whole
		}
		return nil
	}
	b := l.appendGet(make([]byte, 0, 256), n)
	if leave(); l.out.err != nil {
		return nil // the client has left
	}
	if !passed {
		k.head(w, v.Index)
		w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	}
	_, _ = w.Write(b) // net/http omits the body of the response to a HEAD
	return nil
}

func (k *Keys) change(w http.ResponseWriter, r *http.Request, q *keyRequest, who turns.Who) error {
	c := wire.V2Request{
		Method:     q.method,
		Path:       treePrefix + q.path,
		Val:        q.value,
		Dir:        q.dir,
		Recursive:  q.recursive,
		PrevValue:  q.prevValue,
		PrevIndex:  q.prevIndex,
		PrevExist:  q.prevExist,
		Expiration: q.expires,
		Refresh:    q.refresh,
		Time:       q.at,
	}
	if q.method != http.MethodPut {
		c.PrevExist, c.Refresh = nil, false
	}
	if q.method == http.MethodPost {
		c.PrevValue, c.PrevIndex = "", 0
	}
	if c.PrevExist != nil && !*c.PrevExist {
		c.PrevValue, c.PrevIndex, c.Refresh = "", 0, false
	}
	if q.method != http.MethodDelete && v2tree.ParentBytes(q.path) > maxParentBytes {
		return &refusal{codeInvalidForm, "cairn: the key is too deep: use fewer directories"}
	}
	res, err := k.log.Propose(r.Context(), machine.Request{Kind: wire.KindV2, Cost: growth(&c),
		Body: c.Append(make([]byte, 0, 64+len(c.Path)+len(c.Val))), From: who, Work: k.work(q)})
	if err != nil {
		return failure(err)
	}
	e := res.Event
	k.head(w, e.Index)
	if e.Action == v2tree.Create || e.Action == v2tree.Set && e.Prev == nil {
		w.WriteHeader(http.StatusCreated)
	}
	b := make([]byte, 0, 256)
	if q.noValue && e.Action != v2tree.Delete && e.Action != v2tree.CompareAndDelete {
		b = append(append(append(b, `{"action":"`...), e.Action.String()...), "\"}\n"...)
	} else {
		b = appendEvent(b, e, k.now().UnixNano(), sinkFor(w, e))
	}
	_, _ = w.Write(b)
	return nil
}

// work returns the cost of the nodes that a change deletes or creates besides its own.
func (k *Keys) work(q *keyRequest) int64 {
	if q.method != http.MethodDelete {
		return v2tree.ParentBytes(q.path)
	}
	var cost int64
	if q.recursive {
		k.View().Tree.Each(q.path, true, func(*v2tree.Node, int) bool {
			cost += turns.Change
			return cost < turns.MaxCost
		})
	}
	return cost
}

// maxParentBytes bounds the paths of the directories that one write can create. It allows 256
// levels with names of 30 bytes.
const maxParentBytes = 1 << 20

// nodeCost is the number of bytes that a node is assumed to add to the database, besides its path
// and value.
const nodeCost = 256

// growth returns the bytes that a change adds to the database. Deletes, and changes of a time to
// live, always fit.
func growth(c *wire.V2Request) int {
	if c.Method == wire.V2Delete || c.Refresh {
		return 0
	}
	return nodeCost + len(c.Path) + len(c.Val) + int(v2tree.ParentBytes(c.Path))
}

// failure converts an error of the log to an error of /v2/keys. Only its text is kept.
func failure(err error) error {
	switch {
	case errors.Is(err, wire.ErrTooManyRequests):
		return err // with its gate
	case err == wire.ErrStopped:
		return &refusal{codeRaftInternal, "etcdserver: server stopped"}
	case err == context.Canceled:
		return errCancelled
	// another member would reject it, too, so the code is not 300 (E-13)
	case err == wire.ErrRequestTooLarge:
		return &refusal{codeInvalidForm, "etcdserver: request is too large"}
	case err == context.DeadlineExceeded:
		err = wire.ErrTimeout
	}
	if e, ok := err.(*v2tree.Error); ok {
		return e
	}
	text := err.Error()
	if i := strings.Index(text, "desc = "); i >= 0 {
		text = text[i+len("desc = "):]
	}
	return &refusal{codeRaftInternal, text}
}

// watch waits for events (v2-http.md section 7). It sends the headers at once: the client learns
// from which index on it gets events.
func (k *Keys) watch(
	w http.ResponseWriter, r *http.Request, q *keyRequest, need *access.KeyRequest,
) {
	k.reads.watches.Add(1)
	if !q.stream && q.waitIndex != 0 {
		v := k.View().Tree
		e, err := v.Search(q.path, q.recursive, q.waitIndex)
		if err != nil {
			keyError(w, err)
			return
		}
		if e != nil { // the event has happened already
			k.head(w, v.Index)
			_ = k.writeEvent(w, e)
			return
		}
	}
	if h, _ := k.Health(); watchMustMove(r, h) {
		keyError(w, wire.Unavailable(h.Cause.Text()))
		return
	}
	waiter, index, err := k.log.Paths().Watch(q.path, q.recursive, q.waitIndex)
	if err != nil {
		keyError(w, err)
		return
	}
	defer waiter.Close()
	k.head(w, index)
	w.WriteHeader(http.StatusOK)
	flush := http.NewResponseController(w)
	usersChanged, leave := k.auth.UsersChanged()
	defer leave()
	holdHead(r.Context(), waiter.Wake())
	for {
		events, err := waiter.Take()
		if err != nil || !k.auth.StillAllowed(r, need) {
			return // the client starts a new watch
		}
		for _, e := range events {
			if err := k.writeEvent(w, e); err != nil || !q.stream {
				return
			}
			if flush.Flush() != nil { // as in etcd, each event is an HTTP chunk
				return
			}
		}
		h, healthChanged := k.Health()
		if flush.Flush() != nil || watchMustMove(r, h) {
			return
		}
		select {
		case <-waiter.Wake():
		case <-usersChanged:
		case <-healthChanged:
		case <-r.Context().Done():
			return
		}
	}
}

// headDelay is the time for which the headers of a watch are held back. If an event comes within
// that time, headers and event are sent together, which is much cheaper.
const headDelay = 10 * time.Millisecond

// holdHead waits for an event, at most for headDelay.
func holdHead(ctx context.Context, wake <-chan struct{}) {
	t := time.NewTimer(headDelay)
	defer t.Stop()
	select {
	case <-wake:
	case <-t.C:
	case <-ctx.Done():
	}
}
