package measure

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
)

// subject is the measured server. If it is the leader of a cluster, subject has all members.
type subject struct {
	*process.Server
	plan    *Plan
	members []*process.Server
	spawned time.Time // when the first member was started
	whole   time.Time // since when all members run
	spread  bool      // clients connect to all members, and not only to the leader

	until <-chan struct{} // if not nil, loop measures at least until it is closed

	way     []grpc.DialOption // how clients connect, if not plainly
	tlsAddr string            // address with TLS, if there is one
	tlsURLs []string          // of all members of a secure cluster
	tls     *tls.Config       // configuration of clients with TLS
}

// A server may need startLimit for its start, and startPerKey for each key of the large store.
const (
	startLimit  = 2 * time.Minute
	startPerKey = 30 * time.Microsecond
)

func newSubject(ctx context.Context, p process.Program, dir string, plan *Plan, args ...string) (
	*subject, error) {
	sv, err := process.New(p, dir, args...)
	if err != nil {
		return nil, err
	}
	s := &subject{Server: sv, plan: plan}
	return s, s.start(ctx)
}

// newSecureSubject starts a server that also has an address with TLS.
func newSecureSubject(ctx context.Context, p process.Program, dir string, plan *Plan,
	args ...string) (*subject, error) {
	sv, err := process.New(p, dir)
	if err != nil {
		return nil, err
	}
	s := &subject{Server: sv, plan: plan}
	if s.tlsAddr, err = ports.Addr(); err != nil {
		return nil, err
	}
	var files []string
	if files, s.tls, err = certify(dir); err != nil {
		return nil, err
	}
	sv.Args = append(append(args, files...), "--listen-client-urls", "http://"+sv.Addr+",https://"+
		s.tlsAddr)
	return s, s.start(ctx)
}

func (s *subject) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit+time.Duration(s.plan.Keys)*startPerKey)
	defer cancel()
	return s.Start(ctx)
}

// dial opens n connections and waits until they are connected.
func (s *subject) dial(ctx context.Context, n int) (conns, error) {
	var cs conns
	for range n {
		to := s.Server
		if s.spread {
			to = s.members[len(cs)%len(s.members)]
		}
		c, err := to.Dial(append([]grpc.DialOption{grpc.WithDisableRetry(),
			grpc.WithDisableServiceConfig()}, s.way...)...)
		if err != nil {
			return nil, errors.Join(err, cs.close())
		}
		cs = append(cs, c)
	}
	return cs, each(n, func(i int) error {
		var n int
		if err := cs[i].Invoke(ctx, methodRange, rangeBody([]byte("none")), &n, raw); err != nil {
			return fmt.Errorf("measure: %s: %w", s.Program.Kind, err)
		}
		return nil
	})
}

type conn = *grpc.ClientConn

type conns []conn

func (cs conns) close() (err error) {
	for _, c := range cs {
		err = errors.Join(err, c.Close())
	}
	return err
}

// settle waits until the server has finished its background work.
func (s *subject) settle() { time.Sleep(s.plan.Settle) }

// each runs f for 0 to n-1 at the same time, and returns when all calls have ended.
func each(n int, f func(i int) error) error {
	var wg sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		wg.Go(func() { errs[i] = f(i) })
	}
	wg.Wait()
	for _, err := range errs { // one error is enough, because the others usually follow from it
		if err != nil {
			return err
		}
	}
	return nil
}
