package cairnctl

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn"
	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/test/testtime"
)

func withLocalHistory(c *cairn.Config) { c.HistoryKeep = time.Hour }

func (m *member) compact() {
	m.ok("compaction --physical " + strings.TrimPrefix(m.put(0), "rev:"))
}

func TestEachCompactedRevisionIsAsItWas(t *testing.T) {
	m, chance := startMember(t, withLocalHistory), rand.New(rand.NewPCG(1, 2))
	want := map[string]string{}
	for i := range 40 {
		switch key := fmt.Sprint("k/", chance.IntN(3), "/", chance.IntN(3)); chance.IntN(8) {
		case 0:
			m.ok("del --prefix " + key[:3])
		case 1:
			m.ok("del " + key)
		default:
			m.put(0, key, fmt.Sprint(i), "other", "")
		}
		if want[m.put(0)] = m.ok("dump k/"); i%15 == 14 {
			m.compact()
		}
	}
	for at, dump := range want {
		require.Equal(t, dump, m.ok("dump k/ --at "+at))
	}
}

func TestLocalHistoryObeysPermissions(t *testing.T) {
	m := startMember(t, withLocalHistory)
	at := m.put(0, "a/1", "x", "b", "secret")
	m.ok("del '' --prefix")
	m.compact()
	for _, line := range []string{"user add root:r", "user add ann:a", "role add r",
		"user grant-role ann r", "role grant-permission r readwrite a/ --prefix",
		"user grant-role root root", "auth enable"} {
		m.ok(line)
	}
	ann, err := client.New(client.Config{Endpoints: m.Endpoints(), Username: "ann", Password: "a"})
	require.NoError(t, err)
	defer func() { _ = ann.Close() }()
	for _, q := range []*inspectpb.ChangesRequest{{}, {Key: []byte("b")},
		{Key: []byte("a/"), RangeEnd: []byte("c")}} {
		_, err = inspectpb.NewPastClient(ann.ActiveConnection()).Changes(t.Context(), q)
		require.ErrorContains(t, err, rpctypes.ErrPermissionDenied.Error())
	}
	require.NotContains(t, m.ok("history a/ --prefix --values --user ann:a"), "secret")
	require.Contains(t, m.ok("undo a/ --yes --user ann:a --at "+at), "Done: 1 key.")
}

func TestUndoSelectsByPatternAndWritesTheOldestFirst(t *testing.T) {
	m := startMember(t)
	for _, key := range []string{"z/x/1", "a/x/1", "a/y/1", "m,*", "m,n", "b/x/tmp", "z/x/1"} {
		m.put(0, key, "")
	}
	m.ok("del '' --prefix")
	const patterns = `--include */x/* --include m,\* --exclude *tmp`
	require.Contains(t, m.ok("history '' --prefix "+patterns),
		`--include '*/x/*' --include 'm,\*' --exclude '*tmp'`)
	m.ok("undo '' --at rev:8 --yes " + patterns)
	require.Contains(t, m.ok("history '' --prefix --values --since rev:9"),
		" B\n    z/x/1 = \n    a/x/1 = \n    m,* = \n")
	require.Len(t, m.all(), 3)
}

func TestUndoRespectsADeletionBeforeItsWrite(t *testing.T) {
	m := startMember(t)
	at := m.put(0, "a", "old", "b", "old")
	m.put(0, "a", "new", "b", "new")
	m.tap = onOutput(func(line string) {
		if strings.Contains(line, "to reset") {
			_, err := m.Delete(context.Background(), "b")
			require.NoError(t, err)
		}
	})
	require.Contains(t, m.ok("undo '' --yes --changed --at "+at), "Done: 1 key.\nLeft alone: 1")
}

// spoiler calls a function after each txn that succeeds, and returns its error.
type spoiler struct {
	client.KV
	after func() error
}

func (s spoiler) Do(ctx context.Context, op client.Op) (client.OpResponse, error) {
	resp, err := s.KV.Do(ctx, op)
	if err == nil && op.IsTxn() && resp.Txn().Succeeded {
		err = s.after()
	}
	return resp, err
}

// spoiledUndo returns an undo for m.Client, which then has a spoiler.
func (m *member) spoiledUndo(s selection, at int64, after func() error) (*undo, *bytes.Buffer) {
	p, _, stderr := program(m.t, nil, "")
	var a *app
	p.Extend = func(session *etcdctl.Session) {
		session.Add("", &cobra.Command{Use: "nothing", Run: func(*cobra.Command, []string) {}})
		a = &app{session}
	}
	p.Args = []string{"nothing", "--command-timeout", testtime.Patience.String()}
	require.Zero(m.t, p.Run())
	m.KV = spoiler{m.KV, after}
	return &undo{oldKeys: oldKeys{app: a, selection: s, at: archive.At{Revision: at}},
		atGiven: true, yes: true, alive: map[int64]bool{}}, stderr
}

func TestUndoNamesTheKeysThatAreGoneAgain(t *testing.T) {
	m := startMember(t)
	m.put(0, "a", "old", "b", "old")
	m.ok("del '' --prefix")
	u, stderr := m.spoiledUndo(selection{}, 2, func() error {
		m.ok("del b")
		return nil
	})
	err := u.run(t.Context(), m.Client)
	require.ErrorContains(t, err, "wrote 2 keys, but another program has deleted 1 key")
	require.Contains(t, stderr.String(), "missing: b\n")
	require.Contains(t, m.ok(adviceIn(err.Error())), "Done: 1 key.")
}

// adviceIn returns the undo in a message.
func adviceIn(text string) string {
	line, _, _ := strings.Cut(text[strings.LastIndex(text, "cairn undo")+len("cairn "):], "\n")
	return line
}

func TestSpoolSortsBeyondItsMemory(t *testing.T) {
	s, chance := spool{order: byCreation}, rand.New(rand.NewPCG(1, 2))
	defer s.close()
	var want []write
	for i := range 300 {
		want = append(want, write{Key: fmt.Sprint(i), Created: chance.Int64N(20),
			Value: strings.Repeat("v", i%3*planMemory/80)})
		require.NoError(t, s.add(want[i]))
	}
	require.Len(t, s.ends, 3)
	slices.SortStableFunc(want, byCreation)
	for range 2 {
		var got []write
		require.NoError(t, s.each(func(w write) error {
			got = append(got, w)
			return nil
		}))
		require.True(t, slices.Equal(want, got))
	}
}
