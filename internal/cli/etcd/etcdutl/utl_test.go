package etcdutl

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
)

// etcd34 was saved from an etcd 3.4.
const etcd34 = "../../../storage/snapshot/testdata/etcd-3.4.db"

type result struct {
	out  string
	errs string
	code int
}

func run(args ...string) result { return runAs(Program.Run, args...) }

func runAs(tool func(Program) int, args ...string) result {
	var out, errs bytes.Buffer
	code := tool(Program{Args: args, Stdout: &out, Stderr: &errs})
	return result{out.String(), errs.String(), code}
}

func TestFormats(t *testing.T) {
	table := strings.Join([]string{
		"┌────────────┬───────────────┬──────────────────┐",
		"│    HASH    │ HASH REVISION │ COMPACT REVISION │",
		"├────────────┼───────────────┼──────────────────┤",
		"│ 4207188531 │            33 │               -1 │",
		"└────────────┴───────────────┴──────────────────┘", "",
	}, "\n")
	for format, want := range map[string]result{
		"simple":   {out: "4207188531, 33, -1\n"},
		"fields":   {out: "\"Hash\" : 4207188531\n\"Hash revision\" : 33\n\"Compact revision\" : -1\n"},
		"json":     {out: `{"hash":4207188531,"hashRevision":33,"compactRevision":-1}` + "\n"},
		"table":    {out: table},
		"protobuf": {errs: "Error: protobuf not supported as output format\n", code: 4},
		"other":    {errs: "Error: unsupported output format\n", code: 4},
	} {
		require.Equal(t, want, run("hashkv", etcd34, "-w", format))
	}
	require.Equal(t, result{out: "235e37d3, 33, 30, 25 kB, \n"}, run("snapshot", "status", etcd34))
	require.Equal(t, result{out: "etcdutl version: 3.7.5\nAPI version: 3.7\n"}, run("version"))
	require.Contains(t, run("completion", "bash").out, "etcdutl")
}

// Texts and codes are those of etcd's etcdutl, in its order.
func TestMistakes(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "full", "x"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "full", "x", "y"), nil, 0o600))
	none := filepath.Join(dir, "none")
	for line, want := range map[string]struct {
		code int
		text string
	}{
		"snapshot restore":     {128, "Error: snapshot restore requires exactly one argument\n"},
		"snapshot restore a b": {128, "Error: snapshot restore requires exactly one argument\n"},
		"snapshot restore f --bump-revision 1": {128,
			"Error: --mark-compacted required if --revision-bump > 0\n"},
		"snapshot restore f --mark-compacted": {128,
			"Error: --mark-compacted required if --revision-bump > 0\n"},
		"snapshot restore f --initial-advertise-peer-urls x": {1,
			"Error: URL scheme must be http, https, unix, or unixs: x\n"},
		"snapshot restore f --name x": {1,
			`Error: couldn't find local name "x" in the initial cluster configuration`},
		"snapshot restore f --initial-cluster default=http://localhost:1": {1,
			"Error: --initial-cluster has default=http://localhost:1 but missing from " +
				"--initial-advertise-peer-urls=http://localhost:2380\n"},
		"snapshot restore f --initial-cluster default=http://localhost:2380,b=http://localhost:2380": {1,
			"has duplicate url\n"},
		"snapshot restore " + none + " --data-dir " + dir + "/full": {1,
			`Error: data-dir "` + dir + `/full" not empty or could not be read`},
		"snapshot restore " + none + " --data-dir " + dir + "/new --wal-dir " + dir: {1,
			`Error: wal-dir "` + dir + `" exists` + "\n"},
		"snapshot restore " + none + " --data-dir " + dir + "/new": {1, "no such file"},
		"snapshot status":                                      {128, "Error: snapshot status requires exactly one argument\n"},
		"snapshot status " + none:                              {1, "Error: stat " + none},
		"snapshot status " + dir:                               {1, `run "cairn verify --data-dir ` + dir},
		"hashkv":                                               {1, "received 0\nUsage:"},
		"hashkv --rev 34 " + etcd34:                            {1, "Error: mvcc: required revision is a future revision\n"},
		"defrag":                                               {1, "\"data-dir\" not set\nUsage:"},
		"defrag --data-dir " + none:                            {1, "Error: Failed to defragment etcd data["},
		"migrate --data-dir d":                                 {1, `Error: required flag(s) "target-version" not set`},
		"migrate --data-dir d --target-version 3":              {128, `Error: wrong target version format, expected "X.Y", got "3"` + "\n"},
		"migrate --data-dir d --target-version 3.4":            {128, `Error: target version "3.4" not supported. Minimal "3.5"` + "\n"},
		"migrate --data-dir d --target-version a.b":            {128, "Error: failed to parse target version: "},
		"migrate --data-dir " + none + " --target-version 3.6": {1, "no such file"},
		"nonsense":                                             {1, `Error: unknown command "nonsense" for "etcdutl"`},
	} {
		got := run(strings.Fields(line)...)
		require.Equal(t, want.code, got.code, line)
		require.Contains(t, got.errs, want.text, line)
		require.Empty(t, got.out, line)
	}
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, names, 1, "nothing was written")
}

func TestRestoreOfAMember(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my data")
	got := runAs(Program.RunRestore, etcd34, "--data-dir", dir, "--name", "m1",
		"--initial-advertise-peer-urls", "http://m1.example:2380")
	require.Equal(t, result{out: "Restored revision 33, number of keys: 30. " + raisesAtStart +
		"\nStart this member:\n" +
		"cairn --name m1 --data-dir '" + dir + "' --initial-advertise-peer-urls " +
		"http://m1.example:2380 --listen-peer-urls http://0.0.0.0:2380 " +
		"--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://m1.example:2379\n"}, got)

	got = run("defrag", "--data-dir", dir)
	require.Zero(t, got.code)
	require.Contains(t, got.errs, "finished defragmenting directory")
	got = run("migrate", "--data-dir", dir, "--target-version", "3.5")
	require.Zero(t, got.code, "a file of 3.4 names no version")
	require.Contains(t, got.errs, "storage version up-to-date")
	got = run("migrate", "--data-dir", dir, "--target-version", "3.6")
	require.Equal(t, 1, got.code)
	require.Contains(t, got.errs, `--for 3.6 --etcd-dir NEW`)

	second := dir + "2"
	got = run("snapshot", "restore", etcd34, "--data-dir", second, "--wal-dir", dir+"-log")
	require.Zero(t, got.code)
	require.Empty(t, got.out)
	require.Contains(t, got.errs, "\tinfo\trestoring snapshot\t{")
	require.Contains(t, got.errs, "\tinfo\tadded member\t{")
	require.Contains(t, got.errs, "\tinfo\trestored snapshot\t{")
}

// A container runs this before each start. It may have been killed in the middle the last time, and
// a volume may have a directory of its file system.
func TestRestoreIfEmpty(t *testing.T) {
	dir := t.TempDir()
	for _, left := range []string{"lost+found", "member.tmp"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, left, "x"), 0o700))
	}
	args := []string{etcd34, "--data-dir", dir, "--if-empty"}
	require.Contains(t, runAs(Program.RunRestore, args...).out, "Restored revision 33")
	require.Equal(t, result{out: dir + " has data already: nothing was restored.\n"},
		runAs(Program.RunRestore, args...))
}

func TestLockedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	defer db.Close()
	got := run("snapshot", "status", path, "--timeout", "1ms")
	require.Equal(t, 1, got.code)
	require.Contains(t, got.errs, "database file is in use by another process")
	require.Contains(t, got.errs, "stop the server first")
}

func TestStatusChecksTheHashOnRequest(t *testing.T) {
	require.Zero(t, run("snapshot", "status", etcd34, "--hash-check").code)
	b, err := os.ReadFile(etcd34)
	require.NoError(t, err)
	b[len(b)-1]++
	damaged := filepath.Join(t.TempDir(), "damaged.db")
	require.NoError(t, os.WriteFile(damaged, b, 0o600))
	require.Zero(t, run("snapshot", "status", damaged).code, "as in etcd")
	require.Contains(t, run("snapshot", "status", damaged, "--hash-check").errs, "sha256")
	require.NoError(t, os.WriteFile(damaged, b[:len(b)-32], 0o600))
	require.Contains(t, run("snapshot", "status", damaged, "--hash-check").errs, "does not end")
}
