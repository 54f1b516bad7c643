//go:build e2e && linux

package single

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestAnEncryptedBackupIsReadWithItsKeyAndLeavesNoPlainText(t *testing.T) {
	t.Parallel()
	const secret, withKey = "hunter2-in-plain-text", " --archive-key-file key"
	m, dir := process.StartSingle(t), t.TempDir()
	run := func(line string) (string, error) {
		cmd := exec.Command(process.Binary, strings.Fields(line)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+dir, "ETCDCTL_ENDPOINTS="+m.URL())
		if strings.Contains(line, "--endpoints") { // a printed command has them
			cmd.Env = cmd.Env[:len(cmd.Env)-1]
		}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	ok := func(line string) string {
		out, err := run(line)
		require.NoError(t, err, "%s: %s", line, out)
		return out
	}
	refused := func(line, want string) {
		out, err := run(line)
		require.Error(t, err, line)
		require.Contains(t, out, want)
	}
	ok("archive key key")
	ok("put app/password " + secret)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "backups"), 0o700))
	ok("snapshot save backups/backup-20200101T000000Z.db")
	saved := strings.TrimSpace(strings.TrimPrefix(ok("backup backups"+withKey), "Backup saved at"))
	require.NoError(t, os.Rename(filepath.Join(dir, saved),
		filepath.Join(dir, "backups", "backup-20200102T000000Z.db.age")))
	saved = strings.Fields(ok("backup backups --keep 1" + withKey))[3]
	refused("backup backups", "the last backup in backups is encrypted")
	all, err := os.ReadDir(filepath.Join(dir, "backups"))
	require.NoError(t, err)
	require.Len(t, all, 1, "both kinds of older backups are deleted")

	ok("del app/password")
	restore := "restore " + saved + " --data-dir " + m.Dir + "-new --name " + m.Name +
		" --initial-advertise-peer-urls " + m.PeerURL()
	for _, line := range []string{"history app/password --values --backup " + saved,
		"dump app/ --backup " + saved, "utl snapshot status --hash-check " + saved} {
		refused(line, "--archive-key-file")
		ok(line + withKey)
	}
	refused(restore, "--archive-key-file")
	refused("utl snapshot restore "+saved, "age -d")
	refused("inspect snapshot "+saved, `an encrypted one: give it to "cairn restore"`)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cairn.yaml"),
		[]byte("archive-key-file: key\n"), 0o600))
	timer := exec.Command(process.Binary, "backup", "timer", "--endpoints", m.URL())
	timer.Dir, timer.Env = dir, append(os.Environ(), "ETCD_CONFIG_FILE=cairn.yaml")
	out, err := timer.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), ".db.age")
	preview := ok("undo app/ --backup " + saved + withKey)
	_, printed, found := strings.Cut(preview, "To do it: cairn ")
	require.True(t, found, preview)
	ok(printed)
	require.Contains(t, ok("get app/password"), secret)
	require.NoError(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		require.False(t, strings.Contains(string(content), secret), path)
		return err
	}))

	m.Stop()
	ok(restore + withKey)
	require.NoError(t, os.RemoveAll(m.Dir))
	require.NoError(t, os.Rename(m.Dir+"-new", m.Dir))
	m.Start()
	require.Contains(t, ok("get app/password"), secret)
}

func TestAWrappedBackupNamesItsCauseAndTheNextStep(t *testing.T) {
	t.Parallel()
	path := "PATH=" + process.Age(t) + ":" + os.Getenv("PATH")
	m, dir := process.StartSingle(t), t.TempDir()
	shell := func(script string) (string, error) {
		cmd := exec.Command("sh", "-ec", `cairn() { "$0" "$@"; }; `+script, process.Binary)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "ETCDCTL_ENDPOINTS="+m.URL(),
			"ETCD_ARCHIVE_KEY_FILE=key", path)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := shell(`cairn archive key key; cairn put a 1; cairn backup b; mv b/*.age binary
		age -d -i key binary >plain; cairn inspect snapshot plain
		cairn utl snapshot restore plain --data-dir restored
		age -e -a -i key plain >armored; gzip <binary >outer; gzip <plain | age -e -i key >inner`)
	require.NoError(t, err, out)
	for file, want := range map[string]string{
		"armored": `an armored file of age: decrypt it with "age -d -i KEYFILE"`,
		"outer":   "unpack it first",
		"inner":   `decrypt .* with "age -d -i KEYFILE"`,
	} {
		for _, command := range []string{"restore --data-dir new", "dump a --backup",
			"utl snapshot status", "utl snapshot restore --data-dir new", "inspect snapshot"} {
			out, err := shell("cairn " + command + " " + file)
			require.Error(t, err, out)
			require.Regexp(t, want, out, command)
			t.Log(command, out)
		}
	}
}
