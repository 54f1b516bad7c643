package mixed

import (
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
)

// takeOver ends members, starts cairns on their data, and waits until all members agree.
func (x *mix) takeOver(which ...int) {
	x.t.Helper()
	before := map[string][32]byte{}
	for _, i := range which {
		m := x.members[i]
		end := m.Stop
		if i == 1 {
			end = m.Kill
		}
		check(x.t, end())
		m.Program = cairnProgram
		maps.Copy(before, files(x.t, m.DataDir(), "member"))
	}
	for _, i := range which {
		check(x.t, x.members[i].Spawn())
	}
	after := map[string][32]byte{}
	for _, i := range which {
		m := x.members[i]
		check(x.t, m.WaitReady(x.ctx()))
		x.reconnect(i)
		maps.Copy(after, files(x.t, m.DataDir(), "member/etcd.old"))
	}
	if !maps.Equal(before, after) {
		x.t.Errorf("the files of the etcds have changed: %v, %v", slices.Collect(maps.Keys(before)),
			slices.Collect(maps.Keys(after)))
	}
	x.agree()
}

// goBack ends all members, and starts etcds with their data.
func (x *mix) goBack(etcd process.Program, version string) {
	x.t.Helper()
	for _, m := range x.members {
		check(x.t, m.Stop())
	}
	for _, m := range x.members {
		old := m.DataDir() + ".cairn"
		check(x.t, os.Rename(m.DataDir(), old))
		out, err := exec.CommandContext(x.ctx(), cairnProgram.Path, "export", "--data-dir", old,
			"--etcd-dir", m.DataDir(), "--for", version, "--without-v2").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "Start etcd "+version+" ") {
			x.t.Fatalf("%v: %s", err, out)
		}
		m.Program = etcd
		check(x.t, m.Spawn())
	}
	for i, m := range x.members {
		check(x.t, m.WaitReady(x.ctx()))
		x.reconnect(i)
	}
	x.agree()
}

// reconnect makes a new connection to a member that was started again.
func (x *mix) reconnect(i int) {
	x.t.Helper()
	c, err := x.members[i].Dial()
	check(x.t, err)
	x.t.Cleanup(func() { _ = c.Close() })
	x.conns[i] = c
}

// v2 sends a request of the v2 API and returns its body and index.
func (x *mix) v2(to int, method, path string) string {
	x.t.Helper()
	body, err := x.v2Do(to, method, path)
	check(x.t, err)
	return body
}

func (x *mix) v2Try(to int, method, path string) error {
	_, err := x.v2Do(to, method, path)
	return err
}

func (x *mix) v2Do(to int, method, path string) (string, error) {
	url := "http://" + x.members[to].Addr + "/v2/keys/" + path
	q, err := http.NewRequestWithContext(x.ctx(), method, url, nil)
	if err != nil {
		return "", err
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, url, r.Status, b)
	}
	return r.Header.Get("X-Etcd-Index") + " " + string(b), err
}

// files returns the checksums of the files that an etcd has in a data directory.
func files(t *testing.T, dir, home string) map[string][32]byte {
	t.Helper()
	out := map[string][32]byte{}
	check(t, filepath.WalkDir(filepath.Join(dir, home), func(path string, d os.DirEntry,
		err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		out[dir+strings.TrimPrefix(path, filepath.Join(dir, home))] = sha256.Sum256(b)
		return err
	}))
	return out
}
