//go:build e2e && linux

package layouts

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The users of the tests. They have one group.
const (
	owner     = 1001
	colleague = 1002
	group     = 2000
)

// previous is the last release, which must be able to come back.
var previous = release.Commits[len(release.Commits)-1]

// besideVolume is the last release that has put the data of a take-over beside the volume.
const besideVolume = "0.4.0"

func TestMain(m *testing.M) {
	if os.Geteuid() != 0 {
		fmt.Println("SKIP: mounts need root")
		return
	}
	for _, commit := range []string{previous, besideVolume} {
		_, _ = release.Build(commit) // it may need downloads; a test reports the error
	}
	if err := process.Isolate(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	os.Exit(process.Main(m))
}

// machine has a container, which can be made anew, and a volume, which stays.
type machine struct {
	*process.Member
	t      *testing.T
	root   string
	volume string
	layout func(*machine)
	mounts []string // of the container
	walDir string
}

func newMachine(t *testing.T, layout func(*machine)) *machine {
	root, err := os.MkdirTemp("", "layout")
	require.NoError(t, err)
	require.NoError(t, unix.Mount("tmpfs", root, "tmpfs", 0, "mode=755,size=512m"))
	t.Cleanup(func() {
		require.NoError(t, unix.Unmount(root, unix.MNT_DETACH))
		require.NoError(t, os.Remove(root))
	})
	m := &machine{Member: process.NewMember(t, "default"), t: t, root: root,
		volume: root + "/volume", layout: layout}
	m.Dir = root + "/container/data"
	require.NoError(t, unix.Mount("tmpfs", m.mkdir(m.volume), "tmpfs", 0, "mode=755,size=160m"))
	require.NoError(t, os.Chmod(m.own(m.mkdir(root+"/home")), 0o770))
	m.install(process.Binary)
	m.as(owner)
	m.anew()
	return m
}

// install shows a program at a place that all users reach.
func (m *machine) install(program string) {
	m.Program = m.root + "/cairn"
	if _, err := os.Stat(m.Program); err != nil {
		require.NoError(m.t, os.WriteFile(m.Program, nil, 0o600))
	}
	require.NoError(m.t, unix.Mount(program, m.Program, "", unix.MS_BIND, ""))
}

func (m *machine) as(user int) {
	m.Under = []string{"setpriv", "--reuid", strconv.Itoa(user), "--regid", strconv.Itoa(group),
		"--clear-groups"}
}

// anew replaces the container. Only what is on the volume stays.
func (m *machine) anew() {
	for _, point := range slices.Backward(m.mounts) {
		require.NoError(m.t, unix.Unmount(point, unix.MNT_DETACH))
	}
	m.mounts = nil
	require.NoError(m.t, os.RemoveAll(m.root+"/container"))
	m.mkdir(m.root + "/container")
	m.layout(m)
	if m.walDir != "" {
		m.Flags = []string{"--wal-dir", m.walDir}
	}
}

func (m *machine) mkdir(dir string) string {
	require.NoError(m.t, os.MkdirAll(dir, 0o755))
	return dir
}

func (m *machine) own(dir string) string {
	require.NoError(m.t, os.Chown(dir, owner, group))
	return dir
}

// on returns a directory of the volume. As the root of a file system, it has lost+found.
func (m *machine) on(name string) string {
	dir := filepath.Join(m.volume, name)
	if _, err := os.Stat(dir); err != nil {
		require.NoError(m.t, os.Mkdir(m.own(m.mkdir(dir))+"/lost+found", 0o700))
	}
	return dir
}

func (m *machine) link(at, to string) { require.NoError(m.t, os.Symlink(to, at)) }

func (m *machine) mount(at, from string) {
	require.NoError(m.t, unix.Mount(from, m.mkdir(at), "", unix.MS_BIND, ""))
	m.mounts = append(m.mounts, at)
}

func (m *machine) readOnly(dir string) {
	require.NoError(m.t, unix.Mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, ""))
	require.NoError(m.t, unix.Mount("", dir, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	m.mounts = append(m.mounts, dir)
}

// withEtcd writes the files of an etcd with 40 keys, through all links.
func (m *machine) withEtcd() {
	for part, dir := range map[string]string{"snap": m.Dir + "/member/snap", "wal": m.log()} {
		from := "../../../internal/datadir/testdata/etcd-3.7/" + part
		files, err := os.ReadDir(from)
		require.NoError(m.t, err)
		m.shell("mkdir -p " + dir)
		for _, f := range files {
			b, err := os.ReadFile(filepath.Join(from, f.Name()))
			require.NoError(m.t, err)
			require.NoError(m.t, os.WriteFile(filepath.Join(dir, f.Name()), b, 0o600))
			m.own(filepath.Join(dir, f.Name()))
		}
	}
}

func (m *machine) log() string {
	if m.walDir != "" {
		return m.walDir
	}
	return m.Dir + "/member/wal"
}

// backup returns a snapshot with 30 keys.
func (m *machine) backup() string {
	b, err := os.ReadFile("../../../internal/storage/snapshot/testdata/etcd-3.4.db")
	require.NoError(m.t, err)
	require.NoError(m.t, os.WriteFile(m.root+"/backup.db", b, 0o644))
	return m.root + "/backup.db"
}

func (m *machine) try(command ...string) (string, error) {
	command = slices.Concat(m.Under, command)
	out, err := exec.CommandContext(testtime.Context(m.t), command[0],
		command[1:]...).CombinedOutput()
	return string(out), err
}

func (m *machine) shell(line string) {
	m.t.Helper()
	out, err := m.try("sh", "-c", line)
	require.NoError(m.t, err, out)
}

func (m *machine) cairn(args ...string) string {
	m.t.Helper()
	out, err := m.try(append([]string{m.Program}, args...)...)
	require.NoError(m.t, err, "%q: %s", args, out)
	return out
}

func (m *machine) restore(more ...string) string {
	m.t.Helper()
	return m.cairn(slices.Concat([]string{"restore", m.backup(), "--data-dir", m.Dir,
		"--initial-advertise-peer-urls", m.PeerURL()}, m.Flags, more)...)
}

// serves starts the member, expects a colour, sets the next one, and stops the member.
func (m *machine) serves(was, next string, flags ...string) {
	m.t.Helper()
	m.Start(flags...)
	c, ctx := m.Connect(), testtime.Context(m.t)
	got, err := c.Get(ctx, "colour")
	require.NoError(m.t, err)
	colour := ""
	if len(got.Kvs) > 0 {
		colour = string(got.Kvs[0].Value)
	}
	require.Equal(m.t, was, colour, m.Out.String())
	_, err = c.Put(ctx, "colour", next)
	require.NoError(m.t, err)
	require.NoError(m.t, c.Close())
	m.Stop()
}

// strays lists the files that are in the container, and not on the volume.
func (m *machine) strays() (files []string) {
	var volume unix.Stat_t
	require.NoError(m.t, unix.Stat(m.volume, &volume))
	require.NoError(m.t, filepath.WalkDir(m.root+"/container",
		func(path string, e fs.DirEntry, err error) error {
			var s unix.Stat_t
			if err == nil && e.Type().IsRegular() && unix.Stat(path, &s) == nil &&
				s.Dev != volume.Dev {
				files = append(files, path)
			}
			return err
		}))
	return files
}
