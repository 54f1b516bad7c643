package virtual_test

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// lostServices is a cluster in which the keys of a service have ended in each possible way.
type lostServices struct {
	*undoOperator
	ann     *clientv3.Client
	revoked int64 // the revision
}

// The rows of history for these keys, without time and revision.
var (
	knownEndings = []string{"- expired web/expired", "ann revoked web/revoked",
		"root revoked web/evicted", "ann deleted web/deleted", "root deleted web/plain"}
	unknownEndings = []string{unknownRow("expired"), unknownRow("revoked"), unknownRow("evicted"),
		unknownRow("deleted"), "- deleted web/plain"}
)

func unknownRow(name string) string {
	return "- ended web/" + name + " (unknown whether deleted, revoked or expired)"
}

func loseServices(t *testing.T, f virtual.Features) *lostServices {
	f.Passwords = true
	c := virtual.New(t, f)
	s := &lostServices{undoOperator: &undoOperator{t: t, cluster: c, client: c.Etcd(c.URLs()...),
		environ: []string{"ETCDCTL_USER=" + virtual.User + ":" + virtual.Password},
		flags:   " --endpoints " + strings.Join(c.URLs(), ",")}}
	for _, line := range []string{"user add ann:ann", "role add web", "user grant-role ann web",
		"role grant-permission web readwrite web/ --prefix"} {
		s.run("cairn " + line + s.flags)
	}
	var err error
	s.ann, err = c.NewEtcd(clientv3.Config{Endpoints: c.URLs(), Username: "ann", Password: "ann"})
	require.NoError(t, err)
	time.Sleep(10 * time.Second) // for the first base of an archive
	register := func(name string, ttl int64) clientv3.LeaseID {
		lease, err := s.ann.Grant(t.Context(), ttl)
		require.NoError(t, err)
		_, err = s.ann.Put(t.Context(), "web/"+name, "", clientv3.WithLease(lease.ID))
		require.NoError(t, err)
		return lease.ID
	}
	revoke := func(k *clientv3.Client, lease clientv3.LeaseID) int64 {
		resp, err := k.Revoke(t.Context(), lease)
		require.NoError(t, err)
		return resp.Header.Revision
	}

	register("expired", 3)
	time.Sleep(10 * time.Second)
	// These calls of root find no key, and their responses have the revision of the expiry.
	s.do(clientv3.OpDelete("web/expired"))
	empty, err := s.client.Grant(t.Context(), 60)
	require.NoError(t, err)
	revoke(s.client, empty.ID)

	s.revoked = revoke(s.ann, register("revoked", 60))
	revoke(s.client, register("evicted", 60))
	released := register("deleted", 60)
	_, err = s.ann.Delete(t.Context(), "web/deleted")
	require.NoError(t, err)
	revoke(s.ann, released)
	s.do(clientv3.OpPut("web/plain", ""))
	s.do(clientv3.OpDelete("web/plain"))
	time.Sleep(5 * time.Second)
	return s
}

func (s *lostServices) rows(flags string) (rows []string) {
	for line := range strings.Lines(s.run("cairn history web/ --prefix --deleted" + flags)) {
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "- "):
			rows = append(rows, strings.Join(words[2:], " "))
		case strings.HasPrefix(line, "2000-"):
			rows = append(rows, strings.Join(words[3:], " "))
		}
	}
	return rows
}

func (s *lostServices) requireOnEachMember(want []string) {
	s.t.Helper()
	for _, m := range s.cluster.Members {
		require.Equal(s.t, want, s.rows(" --endpoints "+m.URL()), m.Name)
	}
}

func (s *lostServices) restart(m *virtual.Member) {
	require.NoError(s.t, m.Stop())
	m.Start()
	require.NoError(s.t, m.Await())
	time.Sleep(5 * time.Second)
}

func (s *lostServices) restartAll() {
	for _, m := range s.cluster.Members {
		s.restart(m)
	}
}

// requirePrivacy checks what a user learns who may read only the prefix web/.
func (s *lostServices) requirePrivacy(expiry string) {
	s.t.Helper()
	root := s.environ
	s.environ = []string{"ETCDCTL_USER=ann:ann"}
	require.Equal(s.t, []string{expiry, "ann revoked web/revoked", "(another) revoked web/evicted",
		"ann deleted web/deleted", "(another) deleted web/plain"}, s.rows(s.flags))
	s.environ = root

	// The revisions have deleted other keys than this one, and so could have deleted hidden ones.
	q := &inspectpb.HistoryRequest{Key: []byte("web/never")}
	for revision := range s.revoked + 7 {
		q.Of = append(q.Of, &inspectpb.Version{Revision: revision, Deleted: true})
	}
	page, err := inspectpb.NewInspectClient(s.ann.ActiveConnection()).History(s.t.Context(), q)
	require.NoError(s.t, err)
	require.NotEmpty(s.t, page.Versions)
	for _, v := range page.Versions {
		require.Equal(s.t, "UNKNOWN  false", fmt.Sprint(v.Ending, " ", v.User, " ", v.OtherUser))
	}
}

func TestHistorySaysHowKeysHaveEnded(t *testing.T) {
	// A reader of an archive asks for this signal. The first such call must not be in virtual time.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	defer signal.Reset(syscall.SIGPIPE)
	run := func(name string, f func(*testing.T)) {
		t.Run(name, func(t *testing.T) { virtual.Test(t, f) })
	}
	run("by default", func(t *testing.T) {
		s := loseServices(t, virtual.Features{})
		s.requireOnEachMember(knownEndings)
		s.requirePrivacy(knownEndings[0])
		s.restart(s.cluster.Leader())
		s.requireOnEachMember(knownEndings)
		s.restartAll()
		s.requireOnEachMember(unknownEndings)
	})
	run("audit log", func(t *testing.T) {
		dir := t.TempDir()
		s := loseServices(t, virtual.Features{Configure: func(m *virtual.Member, c *config.Config) {
			c.AuditLog.File = filepath.Join(dir, m.Name)
		}})
		s.requireOnEachMember(knownEndings)
		s.restartAll()
		s.requireOnEachMember(append([]string{unknownRow("expired")}, knownEndings[1:]...))
		s.requirePrivacy(unknownRow("expired"))
	})
	run("local history", func(t *testing.T) {
		s := loseServices(t, virtual.Features{LocalHistory: true})
		s.restartAll()
		s.requireOnEachMember(knownEndings)
		_, err := s.client.Compact(t.Context(), s.do(clientv3.OpPut("other", "")))
		require.NoError(t, err)
		s.restartAll()
		s.requireOnEachMember(knownEndings)
		s.requirePrivacy(knownEndings[0])
	})
	run("archive and backup", func(t *testing.T) {
		s := loseServices(t, virtual.Features{Archive: true})
		require.Equal(t, knownEndings,
			s.rows(" --archive-key-file none --archive "+s.cluster.ArchiveURL))
		file := filepath.Join(t.TempDir(), "backup.db")
		s.run("cairn snapshot save " + file + " --endpoints " + s.cluster.URLs()[0])
		require.Equal(t, unknownEndings, s.rows(" --backup "+file))
	})
}
