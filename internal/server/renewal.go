package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// renewalInterval is how often a member looks for changed peer TLS files.
const renewalInterval = 2 * time.Second

// renewalChecker tests changed peer TLS files. Open connections outlive the files, so a bad renewal
// would otherwise show only at the next restart or outage, and then at all members at once.
//
// The member uses the files in any case: the others may be about to get the CA for them.
type renewalChecker struct {
	files *tlsfiles.Source
	log   *slog.Logger
	// urls returns the https URLs of this member and of the others.
	urls func() (own, others []*url.URL)
	// connect makes a request on a new connection.
	connect func(ctx context.Context, url string) error
	// trustsItself is false if working files fail the self-test, as when the CA file has only the
	// CAs of the others. Then only the others can judge.
	trustsItself bool

	mu       sync.Mutex
	tried    int              // the generation of the files that refusals belongs to
	refusals map[string]error // of new connections, by URL
}

// watchRenewals starts the renewalChecker. The member has reached its cluster with its files.
func (s *Server) watchRenewals(ctx context.Context) {
	if s.tls.peers.Cert() == "" {
		return
	}
	r := &renewalChecker{files: s.tls.peers, log: s.log, urls: s.securePeerURLs}
	r.connect = func(ctx context.Context, url string) error {
		c := s.newPeerClient()
		defer c.Close()
		_, _, err := c.Version(ctx, url)
		return err
	}
	r.trustsItself = r.selfTest() == nil
	s.renewals.Store(r)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.closers.push(cancel)
	s.background.Go(func() { r.run(ctx) })
}

func (s *Server) securePeerURLs() (own, others []*url.URL) {
	for _, m := range s.host.View().Cluster.Members() {
		for _, text := range m.PeerURLs {
			u, err := url.Parse(text)
			switch {
			case err != nil || u.Scheme != "https":
			case m.ID == s.host.MemberID():
				own = append(own, u)
			default:
				others = append(others, u)
			}
		}
	}
	return own, others
}

func (r *renewalChecker) selfTest() error {
	own, _ := r.urls()
	var hosts []string
	for _, u := range own {
		hosts = append(hosts, u.Hostname())
	}
	return r.files.SelfTest(hosts)
}

// problem returns why new connections fail with the changed files, or nil. It sends nothing.
func (r *renewalChecker) problem() error {
	generation := r.files.Generation()
	_, others := r.urls()
	if generation == 0 || len(others) == 0 {
		return nil
	}
	if r.trustsItself {
		if err := r.selfTest(); err != nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tried != generation {
		return nil
	}
	for _, u := range others {
		if err := r.refusals[u.String()]; err != nil {
			return fmt.Errorf("%s: %w", u, err)
		}
	}
	return nil
}

// run tests each generation of the files, until all other members have accepted it.
func (r *renewalChecker) run(ctx context.Context) {
	accepted, logged := 0, 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(clock.UntilNext(renewalInterval)):
		}
		generation := r.files.Generation()
		if generation == accepted {
			continue
		}
		if r.connectToAll(ctx, generation) {
			accepted = generation
		}
		err := r.problem()
		if err != nil && logged != generation {
			logged = generation
			r.log.Error("new connections between members fail with the changed TLS files: "+
				"replace them before any member restarts", "error", err.Error())
		}
	}
}

// connectToAll reports whether all other members have responded.
func (r *renewalChecker) connectToAll(ctx context.Context, generation int) bool {
	_, others := r.urls()
	errs := make([]error, len(others))
	var requests sync.WaitGroup
	for i, u := range others {
		requests.Go(func() { errs[i] = r.connect(ctx, u.String()) })
	}
	requests.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tried != generation {
		r.tried, r.refusals = generation, map[string]error{}
	}
	for i, err := range errs {
		if err == nil || doctor.RefusesCertificate(err) { // other errors tell nothing new
			r.refusals[others[i].String()] = err
		}
	}
	return cmp.Or(errs...) == nil
}
