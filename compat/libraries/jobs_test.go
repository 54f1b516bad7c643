//go:build unix

package libraries

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// application does the everyday jobs with one library. After an error it tries again, as a real
// one does. The driver keeps the errors, and a wrong result fails the test at once.
type application struct {
	*driver
	t       *testing.T
	admin   *clientv3.Client
	names   atomic.Int64
	failed  bool
	waiters map[contest]chan error // each gets the result of the second holder
}

// contest has the commands with which a holder takes and gives back a lock or a leadership.
type contest struct{ take, give string }

var lock, election = contest{"lock", "unlock"}, contest{"campaign", "resign"}

func (a *application) contests() []contest {
	if a.elects {
		return []contest{lock, election}
	}
	return []contest{lock}
}

func (a *application) key(name string) string { return "app/" + a.name + "/" + name }

func (a *application) newKey() string { return a.key(fmt.Sprint("k", a.names.Add(1), "x")) }

// persist repeats a job that has failed, or that a frozen member does not answer.
func persist(ctx context.Context, job func(context.Context) error) error {
	return repeat(ctx, testtime.Attempts(5*time.Second, job))
}

func repeat(ctx context.Context, attempt func() error) error {
	return testtime.Poll(ctx, func() error {
		err := attempt()
		if err != nil {
			pause(ctx)
		}
		return err
	})
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(200 * time.Millisecond): // real time: the pace of an application
	}
}

// step is a command with its result.
type step struct {
	words []string
	want  string
}

func gives(want string, words ...string) step { return step{words, want} }

func (a *application) do(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		got, err := a.call(ctx, s.words...)
		if err != nil {
			return err
		}
		assert.Equal(a.t, s.want, got, "%s: %q", a.name, s.words)
	}
	return nil
}

// insist repeats a command, but waits for each answer, so that no earlier attempt is still alive.
func (a *application) insist(ctx context.Context, want string, words ...string) error {
	return repeat(ctx, func() error { return a.do(ctx, gives(want, words...)) })
}

func (a *application) writeAndRead(ctx context.Context) error {
	key := a.newKey()
	return a.do(ctx, gives("", "put", key, "v"), gives("v", "get", key))
}

// shortJobs does each job that ends by itself. Each attempt has a new key, because the result of
// a failed one is unknown.
func (a *application) shortJobs(ctx context.Context) error {
	jobs := []func(key string) []step{
		func(key string) []step {
			return []step{gives("", "put", key, "1"), gives("false", "swap", key, "0", "2"),
				gives("1", "get", key)}
		},
		func(key string) []step {
			return []step{gives("", "put", key, "1"), gives("true", "swap", key, "1", "2"),
				gives("2", "get", key)}
		},
	}
	for _, c := range a.contests() {
		jobs = append(jobs, func(key string) []step {
			return []step{gives("", c.take, key, "first"), gives("", c.give, key, "first")}
		})
	}
	for _, job := range jobs {
		err := persist(ctx, func(ctx context.Context) error {
			return a.do(ctx, job(a.newKey())...)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// begin starts the jobs that last through the fault: a watch, a registration, and for each contest
// a holder with a second one that waits.
func (a *application) begin(ctx context.Context) error {
	for _, s := range [][]string{
		{"put", a.key("setting"), "0"},
		{"follow", a.key("setting")},
		{"register", a.key("instance")},
	} {
		if err := a.insist(ctx, "", s...); err != nil {
			return err
		}
	}
	a.waiters = map[contest]chan error{}
	for _, c := range a.contests() {
		if err := a.insist(ctx, "", c.take, a.key(c.take), "first"); err != nil {
			return err
		}
		won := make(chan error, 1)
		a.waiters[c] = won
		go func() { won <- a.insist(a.t.Context(), "", c.take, a.key(c.take), "second") }()
	}
	return a.seesAChange(ctx)
}

// seesAChange changes the setting until a watch brings the change. A read does not count.
func (a *application) seesAChange(ctx context.Context) error {
	var written []string
	return persist(ctx, func(ctx context.Context) error {
		written = append(written, fmt.Sprint(a.names.Add(1)))
		if _, err := a.admin.Put(ctx, a.key("setting"), written[len(written)-1]); err != nil {
			return err
		}
		return testtime.Poll(ctx, func() error {
			isNew := func(value string) bool { return slices.Contains(written, value) }
			if !slices.ContainsFunc(a.lines("event "), isNew) {
				return fmt.Errorf("the watch has brought none of %v", written)
			}
			return nil
		})
	})
}

// staysRegistered waits for one more renewal, and checks that the key has never gone.
func (a *application) staysRegistered(ctx context.Context, renewals int) error {
	err := testtime.Poll(ctx, func() error {
		if len(a.lines("renewed")) <= renewals {
			return fmt.Errorf("the lease has only %d renewals", renewals)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return persist(ctx, func(ctx context.Context) error {
		r, err := a.admin.Get(ctx, a.key("instance"))
		if err == nil && assert.Len(a.t, r.Kvs, 1, "the registration of %s", a.name) {
			assert.NotZero(a.t, r.Kvs[0].Lease, a.name)
		}
		return err
	})
}

// handOver checks that the first holder has kept what it took, and that the second one follows.
func (a *application) handOver(ctx context.Context, c contest) error {
	key := a.key(c.take)
	leads := func(holder string) error {
		if c != election {
			return nil
		}
		return a.insist(ctx, holder, "leader", key)
	}
	if err := leads("first"); err != nil {
		return err
	}
	select {
	case err := <-a.waiters[c]:
		return fmt.Errorf("the second %s has ended while the first holds it: %v", c.take, err)
	default:
	}
	if err := a.insist(ctx, "", c.give, key, "first"); err != nil {
		return err
	}
	select {
	case err := <-a.waiters[c]:
		if err != nil {
			return err
		}
		return leads("second")
	case <-ctx.Done():
		return fmt.Errorf("the second %s still waits", c.take)
	}
}

// goesOn checks all jobs after a fault has struck.
func (a *application) goesOn(ctx context.Context) error {
	renewals := len(a.lines("renewed"))
	if err := a.shortJobs(ctx); err != nil {
		return err
	}
	if err := a.seesAChange(ctx); err != nil {
		return err
	}
	if err := a.staysRegistered(ctx, renewals); err != nil {
		return err
	}
	for _, c := range a.contests() {
		if err := a.handOver(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
