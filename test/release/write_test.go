//go:build e2e

package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var commitFlag = flag.String("commit", "", "add the fixtures or the records of this commit")

// useCommit makes the program of -commit the one that tests start, and returns the commit's name.
func useCommit(t *testing.T) string {
	if *commitFlag == "" {
		t.Skip("it adds files to testdata, and needs -commit")
	}
	commit := must(Resolve(*commitFlag))(t)
	process.Binary = must(Build(commit))(t)
	require.NoError(t, os.MkdirAll(filepath.Join("testdata", commit), 0o755))
	return commit
}

// TestAddFixtures is "make fixtures".
func TestAddFixtures(t *testing.T) {
	commit := useCommit(t)
	for _, kind := range kinds(commit) {
		t.Run(kind, func(t *testing.T) {
			file := filepath.Join("testdata", commit, kind+".tar.gz")
			if _, err := os.Stat(file); err == nil {
				t.Skip("it exists, and a fixture never changes")
			}
			dir := t.TempDir()
			text := must(json.MarshalIndent(writeFixture(t, kind, dir), "", " "))(t)
			require.NoError(t, os.WriteFile(filepath.Join(dir, "answers.json"), text, 0o644))
			var packed bytes.Buffer
			zipper := must(gzip.NewWriterLevel(&packed, gzip.BestCompression))(t)
			files := tar.NewWriter(zipper)
			require.NoError(t, files.AddFS(os.DirFS(dir)))
			require.NoError(t, files.Close())
			require.NoError(t, zipper.Close())
			require.NoError(t, os.WriteFile(file, packed.Bytes(), 0o644))
		})
	}
}

// writeFixture writes everything twice, with a restart between. So after a kill, each kind of data
// is once in the database and once only in the log.
func writeFixture(t *testing.T, kind, dir string) answers {
	if kind == "autopilot" {
		return writeAutopilot(t, dir)
	}
	m := process.NewMember(t, "default", "--bcrypt-cost", "4", "--log-level", "debug")
	if version, ok := strings.CutPrefix(kind, "taken-over-"); ok {
		source := t.TempDir()
		require.NoError(t, Extract("bc8fa494", source))
		etcd := filepath.Join(source, "internal/storage/datadir/testdata/etcd-"+version)
		require.NoError(t, os.CopyFS(filepath.Join(m.Dir, "member"), os.DirFS(etcd)))
	}
	m.Start()
	c := connect(t, m.URL())
	// The v2 keys of the etcd have expired. The member must delete them before the answers count.
	testtime.Until(t, "the end of expired keys", func() bool {
		keys, _ := c.v2("root", http.MethodGet, "keys/?recursive=true", "")
		return !strings.Contains(keys, `"ttl":-`)
	})
	c.write("early")
	c.compact(3)
	if kind == "indexed" {
		c.writeMany()
		m.Out.Await(t, "saved the index")
	}
	require.NoError(t, c.Close())
	m.Stop()
	if kind == "archive" || strings.HasPrefix(kind, "standby") {
		startWithArchive(t, m, dir)
	} else {
		m.Start()
	}
	connect(t, m.URL()).compact(4)
	a := writeLate(t, m)

	data := filepath.Join(dir, "data")
	switch kind {
	case "backup", "offer":
		must(output(dir, process.Binary, "ctl", "--endpoints", m.URL(), "--user", "root:root",
			"snapshot", "save", "backup.db"))(t)
		delete(a, "identity")
		if kind == "offer" {
			writeOffer(t, dir, a)
		}
		return a
	case "archive", "standby", "standby-late":
		m.Stop()
		delete(a, "identity")
		if kind != "archive" {
			writeStandby(t, dir, kind == "standby-late")
		}
		return a
	case "copied":
		must(output(dir, process.Binary, "ctl2", "backup", "--data-dir", m.Dir,
			"--backup-dir", data))(t)
		delete(a, "identity")
		return a
	case "killed", "taken-over-3.4":
		m.Kill()
	default:
		m.Stop()
	}
	require.NoError(t, os.Rename(m.Dir, data))
	return a
}

// writeLate turns authentication on, writes the second half, and returns the answers.
func writeLate(t *testing.T, m *process.Member) answers {
	c := connect(t, m.URL())
	c.v2("root", http.MethodPut, "auth/users/root", `{"user":"root","password":"root"}`)
	must(c.UserAdd(c.ctx, "root", "root"))(t)
	must(c.UserGrantRole(c.ctx, "root", "root"))(t)
	must(c.AuthEnable(c.ctx))(t)
	c.v2("root", http.MethodPut, "auth/enable", "")
	c = connect(t, m.URL())
	c.write("late")
	return c.askWithLogins()
}

// startWithArchive returns when the archive has a base. So later writes are only in its log.
func startWithArchive(t *testing.T, m *process.Member, dir string) {
	archive := filepath.Join(dir, "archive")
	require.NoError(t, os.Mkdir(archive, 0o700))
	must(output(dir, process.Binary, "archive", "key", "archive.key"))(t)
	m.Start("--archive", archive, "--archive-key-file", archive+".key")
	testtime.Until(t, "a base", func() bool {
		bases, _ := filepath.Glob(filepath.Join(archive, "*/base/*/done"))
		return len(bases) > 0
	})
}

// century is a TTL in seconds that no test sees the end of.
const century = 100 * 365 * 24 * 3600

// compact also flushes the database, so it must precede the writes that are to be only in the log.
func (c *caller) compact(revision int64) {
	must(c.Compact(c.ctx, revision, client.WithCompactPhysical()))(c.t)
}

func (c *caller) write(name string) {
	c.writeKeys(name + "/")
	c.writeLimits(name)
	c.writeV2(name)
	c.writeUsers(name)
}

func (c *caller) writeKeys(p string) {
	t, ctx := c.t, c.ctx
	for i := range 5 {
		must(c.Put(ctx, p+"changed", fmt.Sprint(i)))(t)
	}
	must(c.Txn(ctx).If(client.Compare(client.Version(p+"changed"), "=", 5)).Then(
		client.OpPut(p+"gone/1", "1"), client.OpPut(p+"gone/2", "2"), client.OpPut(p+"empty", ""),
		client.OpPut(p+"\x00\xff键", "\x00\xff值")).Commit())(t)
	must(c.Delete(ctx, p+"gone/", client.WithPrefix()))(t)
	must(c.Put(ctx, p+"gone/1", "again"))(t)
	kept, revoked := must(c.Grant(ctx, century))(t).ID, must(c.Grant(ctx, century))(t).ID
	must(c.Grant(ctx, century+1))(t)
	for i, id := range []client.LeaseID{kept, kept, revoked} {
		must(c.Put(ctx, fmt.Sprint(p, "leased/", i), "v", client.WithLease(id)))(t)
	}
	must(c.Revoke(ctx, revoked))(t)
	must(c.Put(ctx, p+"large", strings.Repeat("0123456789", 10_000)))(t)
	must(c.Put(ctx, p+"large", "small"))(t)
}

// writeMany writes the 50,000 records after which a member saves its index.
func (c *caller) writeMany() {
	var puts []client.Op
	for i := range 125 {
		puts = append(puts, client.OpPut(fmt.Sprint(i), ""))
	}
	for range 400 {
		must(c.Txn(c.ctx).Then(puts...).Commit())(c.t)
	}
}

func (c *caller) writeUsers(name string) {
	t, ctx := c.t, c.ctx
	must(c.RoleAdd(ctx, name))(t)
	must(c.RoleGrantPermission(ctx, name, name+"/", name+"0",
		client.PermissionType(client.PermReadWrite)))(t)
	must(c.RoleGrantPermission(ctx, name, "one", "", client.PermissionType(client.PermRead)))(t)
	must(c.UserAdd(ctx, name, "first"))(t)
	must(c.UserChangePassword(ctx, name, name))(t)
	must(c.UserGrantRole(ctx, name, name))(t)
	must(c.UserAddWithOptions(ctx, name+"-cert", "", &client.UserAddOptions{NoPassword: true}))(t)
	must(c.UserAdd(ctx, "gone", "gone"))(t)
	must(c.UserDelete(ctx, "gone"))(t)
}

func (c *caller) writeLimits(name string) {
	for _, args := range []string{
		"set --prefix NAME/ --max-keys 100 --max-bytes 1000000",
		"set --for-user NAME --writes-per-second 5 --write-burst 6 --reads-per-second 7",
		"set --prefix gone/ --max-keys 1",
		"remove --prefix gone/",
	} {
		line := "ctl --user root:root --endpoints " + c.url + " limit " + args
		must(output("", process.Binary,
			strings.Fields(strings.ReplaceAll(line, "NAME", name))...))(c.t)
	}
}

func (c *caller) writeV2(name string) {
	fill := strings.NewReplacer("NAME", name, "CENTURY", fmt.Sprint(century)).Replace
	for _, r := range [][3]string{
		{"PUT", "auth/roles/NAME", `{"role":"NAME","permissions":{"kv":{"read":["/NAME/*"]}}}`},
		{"PUT", "auth/users/v2-NAME", `{"user":"v2-NAME","password":"v2-NAME","roles":["NAME"]}`},
		{"PUT", "keys/NAME/_hidden", "value=hidden"},
		{"PUT", "keys/NAME/changed", "value=1"},
		{"PUT", "keys/NAME/changed", "value=2&prevValue=1"},
		{"PUT", "keys/NAME/expires", "value=v&ttl=CENTURY"},
		{"PUT", "keys/NAME/empty", "dir=true&ttl=CENTURY"},
		{"POST", "keys/NAME/queue", "value=first"},
		{"POST", "keys/NAME/queue", "value=second"},
		{"PUT", "keys/NAME/gone/key", "value=v"},
		{"DELETE", "keys/NAME/gone?recursive=true", ""},
	} {
		c.v2("root", r[0], fill(r[1]), fill(r[2]))
	}
}
