package cairnctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

// member is a real server whose limits for a txn are below those that the commands expect.
type member struct {
	*client.Client
	t     *testing.T
	tap   io.Writer // also gets the standard output of commands
	sleep func(context.Context, time.Duration) error
}

func startMember(t *testing.T, options ...func(*cairn.Config)) *member {
	t.Parallel()
	cfg := cairn.DefaultConfig()
	cfg.DataDir, cfg.Logger, cfg.BcryptCost = t.TempDir(), slog.New(slog.DiscardHandler), 4
	cfg.ListenClientURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.ListenPeerURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.HeartbeatInterval, cfg.ElectionTimeout = 10*time.Millisecond, 100*time.Millisecond
	cfg.MaxTxnOps, cfg.MaxRequestBytes = 50, 300_000
	for _, set := range options {
		set(&cfg)
	}
	s, err := cairn.Start(context.Background(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	c, err := client.NewFromURL(cfg.ListenClientURLs[0].Host)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return &member{Client: c, t: t}
}

// run runs "cairn LINE", and checks the exit code. Two apostrophes are an empty word.
func (m *member) run(code int, stdin, line string) (stdout, stderr string) {
	m.t.Helper()
	words := strings.Split(strings.ReplaceAll(line, "''", ""), " ")
	patience := testtime.Patience.String()
	p, out, errs := program(m.t, nil, stdin, append(words[1:], "--endpoints", m.Endpoints()[0],
		"--command-timeout", patience, "--dial-timeout", patience)...)
	p.Sleep = m.sleep
	p.Short, p.Stdout = words[:1], io.MultiWriter(out, cmp.Or(m.tap, io.Discard))
	require.Equal(m.t, code, p.Run(), "%s\n%s%s", line, out, errs)
	return out.String(), errs.String()
}

func (m *member) ok(line string) string {
	m.t.Helper()
	stdout, stderr := m.run(0, "", line)
	return stdout + stderr
}

// put writes pairs of key and value in one revision, and returns it as a value of --at.
func (m *member) put(lease client.LeaseID, pairs ...string) string {
	var ops []client.Op
	for pair := range slices.Chunk(pairs, 2) {
		ops = append(ops, client.OpPut(pair[0], pair[1], client.WithLease(lease)))
	}
	resp, err := m.Txn(m.t.Context()).Then(ops...).Commit()
	require.NoError(m.t, err)
	return fmt.Sprint("rev:", resp.Header.Revision)
}

func (m *member) grant() client.LeaseID {
	resp, err := m.Grant(m.t.Context(), 3600)
	require.NoError(m.t, err)
	return resp.ID
}

func (m *member) revoke(id client.LeaseID) {
	_, err := m.Revoke(m.t.Context(), id)
	require.NoError(m.t, err)
}

func (m *member) all() map[string]string {
	all := map[string]string{}
	for kv, err := range m.Prefix(m.t.Context(), "") {
		require.NoError(m.t, err)
		all[string(kv.Key)] = string(kv.Value)
	}
	return all
}

func TestUndoChangesOnlyWhatIsAskedFor(t *testing.T) {
	m := startMember(t)
	const binary = "a/\x00\x1b[2J\xff"
	alive, ended := m.grant(), m.grant()
	m.put(alive, "a/leader", "1")
	m.put(ended, "a/lock", "1")
	undo := "undo a/ --at " + m.put(0, binary, "\x00\xff", "a/changed", "1", "a/same", "", "b", "1")
	m.ok("del '' --prefix")
	m.revoke(ended)
	m.put(0, "a/changed", "2", "a/new", "2", "a/same", "")
	want := m.all()

	require.Equal(t, `+ a/\x00\x1b[2J\xff  2 B
+ a/leader  1 B
2 keys to bring back.
Left alone: 1 whose lease has ended, 1 changed since (--changed resets them), `+
		`1 created since (--created deletes them).
Nothing was written. Add --yes to do it.
`, m.ok(undo))
	require.Equal(t, want, m.all())

	require.Contains(t, m.ok(undo+" --yes"), "Done: 2 keys.")
	want[binary], want["a/leader"] = "\x00\xff", "1"
	require.Equal(t, want, m.all())
	require.Contains(t, m.ok(undo+" --yes"), "Nothing to bring back")

	require.Contains(t, m.ok(undo+" --yes --changed --created"), "~ a/changed  1 B\n- a/new  1 B\n")
	m.revoke(alive)
	require.Equal(t, map[string]string{binary: "\x00\xff", "a/changed": "1", "a/same": ""}, m.all())
}

// onOutput calls a function for each write of a command.
type onOutput func(string)

func (f onOutput) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

func TestUndoKeepsWhatChangesAfterItsPreview(t *testing.T) {
	m := startMember(t)
	lease := m.grant()
	m.put(lease, "leased", "old")
	at := m.put(0, "a", "old", "b", "old", "c", "old", "d", "old")
	m.ok("del '' --prefix")
	m.put(0, "c", "new", "e", "new")
	m.tap = onOutput(func(line string) {
		if strings.Contains(line, "to bring back") {
			m.put(0, "b", "newer", "c", "newer", "e", "newer")
			m.revoke(lease)
			_, err := m.Compact(t.Context(), 6)
			require.NoError(t, err)
		}
	})
	require.Contains(t, m.ok("undo '' --yes --changed --created --at "+at),
		"Done: 2 keys.\nLeft alone: 3 changed meanwhile, 1 whose lease has ended meanwhile.")
	require.Equal(t, map[string]string{"a": "old", "b": "newer", "c": "newer", "d": "old",
		"e": "newer"}, m.all())
}

func TestHistoryFindsTheRevision(t *testing.T) {
	m := startMember(t)
	require.Contains(t, m.ok("history a/"), "Add --prefix")
	m.put(0, "a/1", "x\n\x1b")
	m.put(0, "a/3", "12", "a/2", "345", "b", "")
	m.ok("del a/ --prefix")
	m.put(0, "b", "")
	times := regexp.MustCompile(`(?m)^[-\d :]{19} +`)
	history := func(flags string) string {
		return times.ReplaceAllString(m.ok("history a/ --prefix "+flags), "")
	}
	const head = "TIME (UTC)             REVISION  USER        CHANGE\n"
	const deletion = "4  -           deleted 3 keys: a/1 ... a/3\n"
	hint := fmt.Sprintf("To undo the last deletion: cairn undo a/ --at rev:3 --command-timeout %v "+
		"--dial-timeout %[1]v --endpoints %s\n", testtime.Patience, m.Endpoints()[0])
	require.Equal(t, head+`2  -           put a/1, 3 B
    a/1 = x\n\x1b
3  -           put 2 keys: a/2 ... a/3, 5 B
    a/3 = 12
    a/2 = 345
`+deletion+hint, history("--values --limit 0"))
	require.Equal(t, head+deletion+hint, history("--deleted"))
	require.Equal(t, head+deletion+hint, history("--since rev:3"))
	require.Contains(t, history("--limit 1"), head+deletion+"Not shown: 2 older revisions")
	require.Contains(t, history("-w json"), `"deleted":{"keys":3,"first":"YS8x","last":"YS8z"}}`)
	m.ok("compaction 3")
	require.Contains(t, history("--since 1h"),
		head+deletion+"Compaction has removed the history up to revision 3")
}

func TestRefusalsNameTheNextStepAndWriteNothing(t *testing.T) {
	m := startMember(t)
	m.put(0, "a/1", "x", "a/2", "x", "b", "x")
	dump, _ := m.run(0, "", "dump a/")
	for _, line := range []string{
		"del '' --prefix", "compaction 2", "user add root:r", "user grant-role root root",
		"user add ann:a", "role add r", "user grant-role ann r",
		"role grant-permission r read a/ --prefix", "role grant-permission r write a/1", "auth enable",
	} {
		m.ok(line)
	}
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"undo a/", 128, "give --at rev:N"},
		{"undo a/ --at 2", 128, "rev:N"},
		{"undo a/ --at latest", 128, "without --archive"},
		{"undo a/ --at 10h", 1, "knows times only since"},
		{"undo a/ --at rev:2 --exclude cache/*", 128, `such as "*cache/*"`},
		{"undo a/ --at rev:2 --pause-controllers", 128, "needs --namespace"},
		{"undo /registry/ --at rev:2 --namespace ''", 128, "not the name of a namespace"},
		{"undo --namespace shop --created", 128, "neither"},
		{"undo --namespace shop", 1, `may not read all of "/registry/"`},
		{"dump a/ --at rev:1", 1, "runs without --history-keep"},
		{"undo a/ --at rev:1 --yes", 1, "compaction has removed revision 1"},
		{"dump a/ --rev 1", 1, "compaction has removed revision 1"},
		{"undo a/ --at rev:9 --yes", 1, "has not reached revision 9"},
		{"undo a/ --at rev:2 --yes", 1, `may not write "a/2"`},
		{"load -", 1, `line 2: etcdserver: permission denied: this user may not write "a/2"`},
		{"dump ''", 1, `may not read all of ""`},
		{"history b", 1, `may not read all of "b"`},
	} {
		_, stderr := m.run(c.code, dump, c.line+" --user ann:a")
		require.Contains(t, stderr, c.want)
	}
	_, stderr := m.run(1, dump, "load - --user ann")
	require.Contains(t, stderr, "set ETCDCTL_PASSWORD")
	require.Empty(t, m.ok("get '' --prefix --user root:r"))
	require.Contains(t, m.ok("history a/ --prefix --user ann:a"), "deleted 2 keys")
	require.Contains(t, m.ok("undo a/1 --at rev:2 --yes --user ann:a"), "Done: 1 key.")
	require.Contains(t, m.ok("undo '' --at rev:2 --yes --user root:r"), "Done: 2 keys.")
}

func TestUndoLeavesOutAKeyWhoseLeaseIsForbidden(t *testing.T) {
	m := startMember(t)
	m.put(m.grant(), "a/2", "the largest", "b", "x")
	at := m.put(0, "a/1", "x", "a/3", "x")
	for _, line := range []string{"del a/ --prefix", "user add root:r", "user add ann:secret",
		"role add r", "user grant-role ann r", "role grant-permission r readwrite a/ --prefix",
		"user grant-role root root", "auth enable"} {
		m.ok(line)
	}
	require.Regexp(t, "undo a/ .* --user ann\n$", m.ok("history a/ --prefix --user ann:secret"))
	stdout, stderr := m.run(1, "", "undo a/ --yes --user ann:secret --at "+at)
	require.Contains(t, stdout, "Done: 2 keys.")
	require.Contains(t, stderr, "left out 1 key whose lease")
	require.Contains(t, m.ok("undo a/ --prefix --yes --user root:r --at "+at), "Done: 1 key.")
}
