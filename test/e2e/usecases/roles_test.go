//go:build e2e && linux

package usecases

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// keysOfShop returns the revision of each key below shop/.
func (s *scene) keysOfShop() map[string]int64 {
	keys := map[string]int64{}
	for _, kv := range get(s.t, s.admin, "shop/", clientv3.WithPrefix()).Kvs {
		keys[string(kv.Key)] = kv.ModRevision
	}
	return keys
}

// addAllRoles lets the commands write their keys below shop/, beside the settings.
func (s *scene) addAllRoles() {
	s.bystander("lock", "shop/deploy", "--ttl", bystanderSeconds).says("shop/deploy/")
	s.output(onceLine("shop/backup", "--", "true")...)

	s.output("queue", "add", "shop/mails", `{"Addr":"anna@example.com"}`)
	s.output("queue", "add", "shop/mails", "waiting")
	s.output("put", "shop/mails.failed/"+firstTask, "set aside")
	s.bystander("queue", "work", "shop/mails", "--ttl", bystanderSeconds, "--",
		"sh", "-c", busyScript).says("begun")

	lease, err := s.admin.Grant(testtime.Context(s.t), 3600)
	require.NoError(s.t, err)
	s.output("put", "shop/10.0.0.1:80", `{"Addr":"10.0.0.1:80"}`, fmt.Sprintf("--lease=%x", lease.ID))
	s.output("put", "shop/10.0.0.2:80/drained", "maintenance")
}

func TestEachCommandTouchesOnlyTheKeysOfItsRole(t *testing.T) {
	t.Parallel()
	s := newScene(t, noMishap)
	s.output("put", "shop/size", "1")
	s.output("put", "shop/old", "x")
	moment := fmt.Sprint("--at=rev:", s.keysOfShop()["shop/old"])
	watcher := s.bystander("run", "--env", "shop", "--watch", "--",
		"sh", "-c", `echo "started with $SIZE"; exec sleep 3600`)
	watcher.says("started with 1")
	s.addAllRoles()
	want := s.keysOfShop()
	require.Len(t, want, 12)
	unchanged := func(command string) { require.Equal(t, want, s.keysOfShop(), command) }

	variables := s.output("run", "--env", "shop", "--", "env")
	require.Regexp(t, `(?m)^SIZE=1$`, variables)
	require.NotRegexp(t, `(?m)^(DEPLOY|BACKUP|MAILS|10)_`, variables)

	s.output("render", "shop/", "files")
	rendered, err := fs.Glob(os.DirFS(filepath.Join(s.dir, "files")), "[^.]*")
	require.NoError(t, err)
	require.Equal(t, []string{"old", "size"}, rendered)

	s.output("queue", "add", "shop", "a task")
	require.Regexp(t, `(?m)^\d{19} +waiting +0 .* a task$`, s.output("queue", "list", "shop"))
	require.Contains(t, s.output("queue", "list", "shop"), "1 task: 1 waiting.")
	worker := s.bystander("queue", "work", "shop", "--", "sh", "-c", `echo "got $(cat)."`)
	worker.says("shop/size is no task")
	testtime.Until(t, "the end of the task", func() bool { return maps.Equal(want, s.keysOfShop()) })
	worker.harm("SIGTERM")
	require.Zero(t, worker.exitCode(), worker.out)
	require.Equal(t, []string{"got a task."},
		regexp.MustCompile("got .*").FindAllString(worker.out.String(), -1))
	require.Equal(t, 1, strings.Count(worker.out.String(), "shop/size"))

	require.Equal(t, "ran\n", s.output("lock", "shop", "--no-wait", "--", "echo", "ran"))
	if os.Getenv("ETCD_PROGRAM") == "" { // an etcd has no such lists
		require.Regexp(t, `^NAME.*\nshop/deploy +holder .*\n\nNAME.*\nshop/backup .* ok\n$`,
			s.output("locks", "shop/"))
		require.Regexp(t, `^SERVICE.*\nshop +10.0.0.1:80\b.*\nNo running instance 10.0.0.2:80 .*\n$`,
			s.output("services", "shop/"))
	}
	unchanged("run, render, queue and the lists")

	require.NoError(t, os.Mkdir(filepath.Join(s.dir, "config"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "config", "size"), []byte("2"), 0o600))
	s.output("apply", "config", "shop/", "--prune", "--yes")
	delete(want, "shop/old")
	want["shop/size"] = s.keysOfShop()["shop/size"]
	unchanged("apply --prune")

	// All other keys have come before this change, and none of them has caused a restart.
	watcher.says("started with 2")
	require.Equal(t, 2, strings.Count(watcher.out.String(), "started with"), watcher.out)

	require.Contains(t, s.output("undo", "shop/", moment, "--changed", "--created", "--yes"),
		"Done: 2 keys.")
	now := s.keysOfShop()
	want["shop/old"], want["shop/size"] = now["shop/old"], now["shop/size"]
	unchanged("undo")
}

// The shell of the person has the variables of production.
func TestAPrintedCommandChangesOnlyItsOwnCluster(t *testing.T) {
	t.Parallel()
	dev, prod := newScene(t, noMishap), newScene(t, noMishap)
	const farAhead = `{"version":1,"started":"2999-01-01T00:00:00Z","holder":"shop/job/1"}`
	prod.output("put", "shop/job.last-run", farAhead)
	prod.output("put", "shop/mails.failed/"+firstTask, "of production")
	want := prod.keysOfShop()

	for _, printedByDev := range []func(args ...string) *command{
		dev.bystander, // a variable names the cluster
		func(args ...string) *command {
			flags := []string{args[0], "--endpoints", dev.member.Client}
			return prod.bystander(append(flags, args[1:]...)...)
		},
	} {
		ending := func(args ...string) string {
			c := printedByDev(args...)
			c.exitCode()
			return c.out.String()
		}
		dev.output("put", "shop/job.last-run", farAhead)
		require.Equal(t, "1\n", prod.runPrinted(ending(onceLine("shop/job", "--", "true")...)))

		dev.output("put", "shop/mails.failed/"+firstTask, "of development")
		list := ending("queue", "list", "shop/mails")
		require.Equal(t, "Put back 1 task.\n", prod.runPrinted(list))
		require.Contains(t, prod.runPrinted(ending("queue", "retry", "shop/mails", "missing")),
			"of development")

		worker := printedByDev("queue", "work", "shop/mails", "--attempts", "1", "--", "false")
		worker.says("queue retry")
		worker.harm("SIGTERM")
		worker.exitCode()
		prod.runPrinted(worker.out.String())
		require.Contains(t, dev.keysOfShop(), "shop/mails/"+firstTask)

		dev.output("del", "shop/mails/", "--prefix")
		prod.runPrinted(ending("undo", "shop/mails/"))
		require.Contains(t, dev.keysOfShop(), "shop/mails/"+firstTask)
		dev.output("del", "shop/mails/", "--prefix")
	}
	require.Equal(t, want, prod.keysOfShop())
}
