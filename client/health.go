package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/codes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// A server can be connected and yet not work: its process is frozen, its disk hangs, or it cannot
// reach the majority of the members. The client notices this by its own calls. When a server has
// not answered any call for a while, the client reads a key there and at another server. If only
// the other one answers, the client closes the connection to the first, which ends the calls that
// wait there, and leaves this server out until it answers again.

const (
	quietCalls   = time.Second      // without an answer, after which calls make a server suspect
	quietStreams = 30 * time.Second // the same if there are only streams, such as watches
	probeTimeout = time.Second
	checkEvery   = 250 * time.Millisecond
	firstPause   = time.Second // before a server that was left out is tried again; it doubles
	maxPause     = 15 * time.Second
	patience     = 5 * time.Second // after which calls without a deadline are worth a warning
)

// healthKey is read to see whether a server works, as etcdctl endpoint health does.
const healthKey = "health"

// onlyTo is the key of a context whose calls go to one *server.
type onlyTo struct{}

// server is what the client knows of one endpoint. servers.mu guards all but the atomic
// fields.
type server struct {
	addr    string
	conn    net.Conn  // the newest connection
	early   net.Conn  // the newest early one, which may still carry streams
	streams int       // open streams
	heard   time.Time // of the last answer
	quiet   time.Time // since when calls or renewals have got no answer, zero after an answer
	refused bool      // the last answer was that the server has no leader, or no majority
	err     error     // the last reason why it did not work, nil since it has worked again
	probing bool
	met     bool // a connection has been ready

	out   atomic.Bool // left out
	since time.Time   // when out has changed
	retry time.Time   // when to try a server again that is out
	pause time.Duration
}

// servers watches over the servers of one client.
type servers struct {
	c      *Client
	wake   chan struct{} // one element: there is something to watch again
	probes sync.WaitGroup

	waiting      atomic.Int64 // calls without a deadline that are under way
	waitingSince atomic.Int64 // when the first of them began, or the last answer to any call
	answers      atomic.Int64

	mu     sync.Mutex
	all    map[string]*server // by the address that is dialed
	asleep bool
	warned int64 // answers+1 when the last warning was written

	// streamsOK ends, and is replaced, when a server with streams is left out.
	streamsOK  context.Context
	endStreams context.CancelFunc
}

func newServers(c *Client) *servers {
	s := &servers{c: c, wake: make(chan struct{}, 1), all: map[string]*server{}, asleep: true}
	s.streamsOK, s.endStreams = context.WithCancel(context.Background())
	return s
}

func (s *servers) get(addr string) *server {
	s.mu.Lock()
	defer s.mu.Unlock()
	sv := s.all[addr]
	if sv == nil {
		sv = &server{addr: addr, since: time.Now()}
		s.all[addr] = sv
	}
	return sv
}

// keep forgets all servers but these.
func (s *servers) keep(eps []endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for addr := range s.all {
		if !slices.ContainsFunc(eps, func(ep endpoint) bool { return ep.dial == addr }) {
			delete(s.all, addr)
		}
	}
}

// dial is gRPC's dialer. It remembers the connection, so that leaveOut can close it.
func (s *servers) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := dialEndpoint(ctx, addr)
	if err == nil {
		sv := s.get(addr)
		s.mu.Lock()
		if isEarly(ctx) {
			sv.early = conn
		} else {
			sv.conn = conn
		}
		s.mu.Unlock()
	}
	return conn, err
}

func (s *servers) unreachable(sv *server, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sv.err = err
}

func (s *servers) connected(sv *server) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sv.met {
		s.c.tokens.doubt(sv)
	}
	sv.met = true
	if sv.out.Load() {
		sv.retry = time.Now()
		s.rouse()
	} else {
		sv.err = nil
	}
}

// begin counts a call that is sent to a server. gRPC calls the result when the call has ended.
func (s *servers) begin(sv *server, stream bool) func(balancer.DoneInfo) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rouse()
	if stream {
		sv.streams++
	} else if sv.quiet.IsZero() {
		sv.quiet = time.Now()
	}
	return func(info balancer.DoneInfo) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if stream {
			sv.streams--
			return
		}
		if refusal := apiError(info.Err); errorCode(refusal) == codes.Unavailable &&
			refusal != info.Err {
			sv.err, sv.refused = refusal, true
			return
		}
		if answered(info.Err) {
			s.works(sv)
		} else {
			s.c.tokens.doubt(sv)
		}
	}
}

// suspectStreams notes that a request on a stream has waited for its response since a time. The
// caller does not know the server of its stream, so each one with a stream has to answer a probe.
func (s *servers) suspectStreams(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sv := range s.all {
		if sv.streams > 0 && sv.quiet.IsZero() {
			sv.quiet = since
			s.rouse()
		}
	}
}

// afterLeaveOut calls endStream when a server with streams is left out. leaveOut cannot close a
// connection that the program's own dialer has made.
func (s *servers) afterLeaveOut(endStream func()) (stop func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return context.AfterFunc(s.streamsOK, endStream)
}

// works notes that a server has answered. The caller holds s.mu.
func (s *servers) works(sv *server) {
	sv.heard, sv.quiet, sv.refused = time.Now(), time.Time{}, false
	if !sv.out.Load() {
		sv.err = nil
	}
}

// rouse makes run look at the servers again. The caller holds s.mu.
func (s *servers) rouse() {
	if s.asleep {
		s.asleep = false
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// answered reports whether a call that ended with err shows that the server works.
func answered(err error) bool {
	if err == nil {
		return true
	}
	switch errorCode(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.Internal, codes.Unknown:
		return false
	}
	return true
}

// await counts a call if it has no deadline. The result is for ended.
func (s *servers) await(ctx context.Context) (patient bool) {
	if _, ok := ctx.Deadline(); ok {
		return false
	}
	if s.waiting.Add(1) == 1 {
		s.waitingSince.Store(time.Now().UnixNano())
		s.mu.Lock()
		s.rouse()
		s.mu.Unlock()
	}
	return true
}

func (s *servers) ended(patient bool, err error) {
	if patient {
		s.waiting.Add(-1)
	}
	if answered(err) {
		s.answers.Add(1)
		s.waitingSince.Store(time.Now().UnixNano())
	}
}

// run watches over the servers until ctx ends. While there are no calls, it sleeps.
func (s *servers) run(ctx context.Context) {
	defer s.probes.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-s.wake:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		if pause := s.check(ctx); pause > 0 {
			timer.Reset(pause)
		}
	}
}

// check looks at every server once. It returns the time until the next look, or 0 if there is
// nothing to watch.
func (s *servers) check(ctx context.Context) (pause time.Duration) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warn(now)
	busy := s.waiting.Load() > 0
	for _, sv := range s.all {
		if len(s.all) == 1 {
			break // there is no choice
		}
		due := sv.refused || !sv.quiet.IsZero() && now.Sub(sv.quiet) >= quietCalls ||
			sv.streams > 0 && now.Sub(sv.heard) >= quietStreams
		if sv.out.Load() {
			due = !now.Before(sv.retry)
		}
		// After the last answer the watch goes on for a while, so that not each call has to begin
		// it.
		busy = busy || sv.out.Load() || !sv.quiet.IsZero() || now.Sub(sv.heard) < quietCalls
		if sv.streams > 0 {
			pause = quietStreams
		}
		if due && !sv.probing {
			sv.probing = true
			s.probes.Go(func() { s.probe(ctx, sv) })
		}
	}
	if busy {
		pause = checkEvery
	}
	s.asleep = !busy
	return pause
}

// warn logs once for each outage that calls wait which have no deadline. The caller holds s.mu.
func (s *servers) warn(now time.Time) {
	calls, outage := s.waiting.Load(), s.answers.Load()+1
	since := now.Sub(time.Unix(0, s.waitingSince.Load()))
	if calls == 0 || since < patience || s.warned == outage {
		return
	}
	s.warned = outage
	var reasons []string
	for _, sv := range s.all {
		reason := "no answer" // such as a frozen process, whose port still accepts connections
		if sv.err != nil {
			reason = sv.err.Error()
		}
		reasons = append(reasons, sv.addr+": "+reason)
	}
	slices.Sort(reasons)
	s.c.logger().Warn("no endpoint answers, and calls without a deadline wait",
		"since", since.Round(time.Second).String(), "calls", calls,
		"reasons", strings.Join(reasons, "; "))
}

// probe asks a suspect and, beside it, another server. It decides whether the suspect is used.
func (s *servers) probe(ctx context.Context, suspect *server) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	others := make(chan bool, 1)
	go func() { others <- s.anyOther(ctx, suspect) }()
	err := s.ask(ctx, suspect)
	for err != nil && clock.Sleep(ctx, probeTimeout/10) == nil { // an election may be under way
		err = s.ask(ctx, suspect)
	}
	cancel()
	elsewhere := <-others

	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	suspect.probing = false
	switch {
	case err == nil:
		if suspect.out.Swap(false) {
			suspect.since = now
			s.c.logger().Debug("an endpoint answers again", "endpoint", suspect.addr)
		}
		s.works(suspect)
	case suspect.out.Load():
		suspect.pause = clock.Backoff(suspect.pause, maxPause, 1)
		suspect.retry = now.Add(suspect.pause)
	case elsewhere && s.spare():
		s.leaveOut(suspect, err, now)
	default:
		suspect.heard, suspect.refused = now, false // all are slow: look again later
		if !suspect.quiet.IsZero() {
			suspect.quiet = now
		}
	}
}

// spare reports whether at least half of the servers stay if one more is left out. The caller holds
// s.mu.
func (s *servers) spare() bool {
	out := 1
	for _, sv := range s.all {
		if sv.out.Load() {
			out++
		}
	}
	return 2*out <= len(s.all)
}

// leaveOut closes the connection to a server that does not work. The caller holds s.mu.
func (s *servers) leaveOut(sv *server, err error, now time.Time) {
	sv.out.Store(true)
	sv.since, sv.err = now, err
	sv.pause = firstPause
	sv.retry = now.Add(sv.pause)
	sv.refused, sv.quiet = false, time.Time{}
	s.c.logger().Warn("an endpoint does not answer, so calls go to others", "endpoint", sv.addr,
		"error", err)
	s.disconnect(sv)
}

// reconnect ends the calls and streams at all servers.
func (s *servers) reconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sv := range s.all {
		s.disconnect(sv)
	}
}

// disconnect ends the calls and streams at a server. The caller holds s.mu.
func (s *servers) disconnect(sv *server) {
	if sv.streams > 0 {
		s.endStreams()
		s.streamsOK, s.endStreams = context.WithCancel(context.Background())
	}
	for _, conn := range []net.Conn{sv.conn, sv.early} {
		if conn != nil {
			_ = conn.Close() // gRPC connects again
		}
	}
}

// anyOther reports whether another server that is used answers.
func (s *servers) anyOther(ctx context.Context, suspect *server) bool {
	s.mu.Lock()
	var others []*server
	for _, sv := range s.all {
		if sv != suspect && !sv.out.Load() {
			others = append(others, sv)
		}
	}
	s.mu.Unlock()
	answers := make(chan bool, len(others))
	for _, sv := range others {
		go func() { answers <- s.ask(ctx, sv) == nil }()
	}
	any := false
	for range others {
		any = <-answers || any
	}
	return any
}

// sendProbe makes calls for which a server needs a leader and a majority. A user may lack the
// permission for healthKey, and each refusal would be in the audit log.
func (c *Client) sendProbe(ctx context.Context) (err error) {
	atOnce := grpc.WaitForReady(false)
	if c.cfg.Username == "" && c.cfg.Token == "" && c.cfg.TLS == nil {
		_, err = pb.NewKVClient(c.conn).Range(ctx, &pb.RangeRequest{Key: []byte(healthKey)}, atOnce)
		return err
	}
	_, err = pb.NewClusterClient(c.conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true},
		atOnce)
	if err == nil { // a proxy and etcd 3.4 answer that without the leader
		_, err = pb.NewLeaseClient(c.conn).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{},
			atOnce)
	}
	return err
}

// ask returns why one server does not work. A refusal of the user counts as an answer.
func (s *servers) ask(ctx context.Context, sv *server) error {
	err := s.c.sendProbe(context.WithValue(ctx, onlyTo{}, sv))
	if answered(err) || isMessage(err, rpctypes.ErrGRPCNotSupportedForLearner) {
		return nil
	}
	if ctx.Err() != nil {
		return errNoAnswer
	}
	return apiError(err)
}

// errNoAnswer is the reason why a server is left out that says nothing.
var errNoAnswer = errors.New("it does not answer requests")

// EndpointHealth is what a client knows of one endpoint from its calls.
type EndpointHealth struct {
	Endpoint string
	// InUse is false while calls go to other endpoints, because this one does not answer.
	InUse bool
	Since time.Time // when InUse has changed
	Err   error     // why the endpoint does not work, nil if it does as far as the client knows
}

// Health returns the state of all endpoints in the order of Endpoints. It sends no request.
func (c *Client) Health() []EndpointHealth {
	if c.servers == nil {
		return nil
	}
	eps := c.Endpoints()
	out := make([]EndpointHealth, len(eps))
	for i, ep := range eps {
		sv := c.servers.get(parseEndpoint(ep).dial)
		c.servers.mu.Lock()
		out[i] = EndpointHealth{Endpoint: ep, InUse: !sv.out.Load(), Since: sv.since, Err: sv.err}
		c.servers.mu.Unlock()
	}
	return out
}
