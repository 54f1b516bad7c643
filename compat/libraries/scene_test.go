//go:build unix

package libraries

import (
	"context"
	"crypto/tls"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// scene is a cluster of three members with TLS and users, and an application for each library.
type scene struct {
	t     *testing.T
	group *process.Group
	admin *clientv3.Client // knows only the last member, which no fault leaves down
	apps  []*application
}

func newScene(t *testing.T, program string, flags ...string) *scene {
	ca := certs.NewCA(t, "ca")
	pair := ca.Issue(t, "member", []string{"127.0.0.1", "localhost"})
	s := &scene{t: t, group: &process.Group{T: t}}
	var secure []string
	var plain string
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name, flags...)
		m.Program, m.TLS, plain = program, &tls.Config{RootCAs: ca.Pool()}, process.FreeAddr(t)
		m.Flags = append(m.Flags, "--cert-file", pair.Cert, "--key-file", pair.Key,
			"--listen-client-urls", m.URL()+",http://"+plain,
			"--bcrypt-cost", "4")
		s.group.Members, secure = append(s.group.Members, m), append(secure, m.Client)
	}
	s.group.Start()
	s.addUsers()
	s.addNeighbours()
	for _, l := range chosenLibraries() {
		endpoints := strings.Join(secure, ",")
		if l.oneMember {
			endpoints = secure[2]
		}
		if l.noTLS {
			endpoints = plain
		}
		d := startDriver(t, l, endpoints, ca.File, "app", "secret")
		s.apps = append(s.apps, &application{driver: d, t: t, admin: s.admin})
	}
	return s
}

func (s *scene) addUsers() {
	last, ctx := s.group.Members[2], testtime.Context(s.t)
	c := last.Connect()
	must := func(_ any, err error) { require.NoError(s.t, err) }
	for _, name := range []string{"root", "app"} {
		must(c.RoleAdd(ctx, name))
		must(c.UserAdd(ctx, name, "secret"))
		must(c.UserGrantRole(ctx, name, name))
	}
	// Three libraries have their own prefix for locks or elections.
	for _, prefix := range []string{"app/", "/locks/", "__etcd3aio:", "election/"} {
		must(c.RoleGrantPermission(ctx, "app", prefix, clientv3.GetPrefixRangeEnd(prefix),
			clientv3.PermissionType(clientv3.PermReadWrite)))
	}
	must(c.AuthEnable(ctx))
	s.admin = s.connect(last)
}

func (s *scene) connect(m *process.Member) *clientv3.Client {
	return m.Connect(func(c *clientv3.Config) { c.Username, c.Password = "root", "secret" })
}

// each runs a part of the scene in all applications at the same time. One that fails leaves it.
func (s *scene) each(what string, part func(*application, context.Context) error) {
	var all sync.WaitGroup
	ctx := testtime.Context(s.t)
	report := s.t.Errorf
	if s.group.Members[0].Program != process.Binary {
		report = s.t.Logf // a job that fails with etcd is no fault of cairn
	}
	for _, a := range s.apps {
		all.Go(func() {
			if err := part(a, ctx); err != nil {
				a.failed = true
				out := a.Out.String()
				report("%s, %s: %v\n%s", a.name, what, err, out[max(0, len(out)-2000):])
			}
		})
	}
	all.Wait()
	s.apps = slices.DeleteFunc(s.apps, func(a *application) bool { return a.failed })
}

// underCalls makes a fault while all applications write and read.
func (s *scene) underCalls(fault func()) {
	ctx, stop := context.WithCancel(s.t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for _, a := range s.apps {
		all.Go(func() {
			for ctx.Err() == nil {
				_ = a.writeAndRead(ctx) // the driver keeps the error
				pause(ctx)
			}
		})
	}
	fault()
}

// whileAway stops all applications for a while, as a long pause of their machine does.
func (s *scene) whileAway(meanwhile func()) {
	for _, a := range s.apps {
		require.NoError(s.t, a.Pause())
	}
	meanwhile()
	for _, a := range s.apps {
		require.NoError(s.t, a.Resume())
	}
}

func (s *scene) must(what string, call func(context.Context) error) {
	testtime.UntilNoError(s.t, what, testtime.Attempts(5*time.Second, call))
}

// firstLeads makes the first member the leader. Most libraries begin with that endpoint.
func (s *scene) firstLeads() *process.Member {
	var clients []*clientv3.Client
	for _, m := range s.group.Members {
		clients = append(clients, s.connect(m))
	}
	first := s.group.Members[0]
	s.must("the first member to lead", func(ctx context.Context) error {
		status, err := clients[0].Status(ctx, first.URL())
		if err != nil {
			return err
		}
		for _, c := range clients { // only the leader accepts the call
			if _, err = c.MoveLeader(ctx, status.Header.MemberId); err == nil {
				break
			}
		}
		return err
	})
	return first
}

func (s *scene) write() (revision int64) {
	s.must("a write", func(ctx context.Context) error {
		r, err := s.admin.Put(ctx, "other", "")
		if err == nil {
			revision = r.Header.Revision
		}
		return err
	})
	return revision
}

func (s *scene) restartEach() {
	for _, m := range s.group.Members {
		m.End()
		m.Start()
		s.write()
	}
}
