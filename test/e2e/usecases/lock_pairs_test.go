//go:build e2e && linux

package usecases

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdconcurrency "go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// acquirer waits for a lock or a leadership, and then calls got. It keeps it until ctx ends, or
// until the test revokes its lease.
type acquirer func(ctx context.Context, name string, got func()) error

const nodeCandidate = `const { Etcd3 } = require("etcd3");
new Etcd3({ hosts: process.argv[1] }).election(process.argv[2].replace("election/", ""))
  .campaign("node").on("elected", () => console.log("elected")).on("error", () => {});`

// program is a program that prints when it has got its turn. The name replaces NAME.
func program(path string, args ...string) acquirer {
	return func(ctx context.Context, name string, got func()) error {
		cmd := exec.CommandContext(ctx, path)
		for _, arg := range args {
			cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "NAME", name))
		}
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return err
		}
		if _, err = out.Read(make([]byte, 1)); err == nil {
			got()
		}
		_ = cmd.Wait()
		return err
	}
}

func serverCall(url string) acquirer {
	return func(ctx context.Context, name string, got func()) error {
		q, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(
			fmt.Sprintf(`{"name":%q}`, base64.StdEncoding.EncodeToString([]byte(name)))))
		if err != nil {
			return err
		}
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			return err
		}
		defer func() { _ = r.Body.Close() }()
		if body, _ := io.ReadAll(r.Body); r.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", r.Status, body)
		}
		got()
		return nil
	}
}

func acquirers(t *testing.T, m *process.Member) map[string]acquirer {
	ours, err := client.New(client.Config{Endpoints: []string{m.URL()}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = ours.Close() })
	theirs := m.Connect()
	hold := func(got func()) func(context.Context, *lock.Held) error {
		return func(ctx context.Context, _ *lock.Held) error { got(); <-ctx.Done(); return nil }
	}
	inSession := func(f func(*etcdconcurrency.Session, string) error) acquirer {
		return func(ctx context.Context, name string, got func()) error {
			s, err := etcdconcurrency.NewSession(theirs, etcdconcurrency.WithContext(ctx))
			if err == nil {
				err = f(s, name)
			}
			if err == nil {
				got()
			}
			return err
		}
	}
	all := map[string]acquirer{
		"go-lock": func(ctx context.Context, name string, got func()) error {
			return lock.Lock{Client: ours, Name: name}.Do(ctx, hold(got))
		},
		"go-election": func(ctx context.Context, name string, got func()) error {
			return election.Election{Client: ours, Name: name, ID: "go"}.Run(ctx, hold(got))
		},
		"lock":  program(process.Binary, "lock", "NAME", "--endpoints", m.URL()),
		"elect": program(process.Binary, "elect", "NAME", "ctl", "--endpoints", m.URL()),
		"etcd-mutex": inSession(func(s *etcdconcurrency.Session, name string) error {
			return etcdconcurrency.NewMutex(s, name).Lock(s.Ctx())
		}),
		"etcd-election": inSession(func(s *etcdconcurrency.Session, name string) error {
			return etcdconcurrency.NewElection(s, name).Campaign(s.Ctx(), "etcd")
		}),
		"server-lock":     serverCall(m.URL() + "/v3/lock/lock"),
		"server-election": serverCall(m.URL() + "/v3/election/campaign"),
	}
	if os.Getenv("CAIRN_NPM_ETCD3") != "" { // test/e2e/clients/run.sh installs it
		all["npm-etcd3"] = program("node", "-e", nodeCandidate, m.URL(), "NAME")
	}
	return all
}

func TestEachPairOfClientsExcludesEachOther(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t)
	admin, all := m.Connect(), acquirers(t, m)
	for first := range all {
		t.Run(first, func(t *testing.T) {
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			prefix := "election/" + first + "."
			start := func(who, name string) *atomic.Bool {
				got := new(atomic.Bool)
				running.Go(func() {
					err := all[who](t.Context(), prefix+name, func() { got.Store(true) })
					assert.True(t, got.Load(), "%s: %v", who, err)
				})
				return got
			}
			for second := range all {
				testtime.Until(t, "the first holder", start(first, second).Load)
			}
			holders := get(t, admin, prefix, clientv3.WithPrefix()).Kvs
			waiters := map[string]*atomic.Bool{}
			for second := range all {
				waiters[second] = start(second, second)
			}
			testtime.Until(t, "the keys of all waiters", func() bool {
				return len(get(t, admin, prefix, clientv3.WithPrefix()).Kvs) == 2*len(all)
			})
			// real time: a waiter gets a chance to ignore the holder
			time.Sleep(300 * time.Millisecond)
			for second, got := range waiters {
				require.False(t, got.Load(), "%s has not waited", second)
			}
			for _, kv := range holders {
				_, err := admin.Revoke(t.Context(), clientv3.LeaseID(kv.Lease))
				require.NoError(t, err)
			}
			for second, got := range waiters {
				testtime.Until(t, fmt.Sprintf("the turn of %s", second), got.Load)
			}
		})
	}
}
