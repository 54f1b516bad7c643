//go:build e2e && unix

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// victimKey and victimValue do not compress, so a test finds them in the tables.
var victimKey, victimValue = noise(1, 40), noise(2, 2000)

func noise(seed byte, n int) string {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return string(b)
}

// withSavedIndex returns members whose next start does not read the record of victimKey.
func withSavedIndex(t *testing.T, n int) *process.Group {
	g := process.NewGroup(t, n, "--max-txn-ops", "10000", "--log-level", "debug")
	c := g.Connect()
	_, err := c.Put(testtime.Context(t), victimKey, victimValue)
	require.NoError(t, err)
	for i := range 6 {
		var puts []clientv3.Op
		for j := range 9000 {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("k", i, j), "v"))
		}
		_, err := c.Txn(testtime.Context(t)).Then(puts...).Commit()
		require.NoError(t, err)
	}
	for _, m := range g.Members {
		m.Out.Await(t, "saved the index")
	}
	return g
}

// restartDamaged flips a bit of victimKey: in its record, or else in the saved index.
func restartDamaged(t *testing.T, m *process.Member, record bool) {
	m.Stop()
	tables, err := filepath.Glob(filepath.Join(m.Dir, "member", "db*", "*.sst"))
	require.NoError(t, err)
	for _, name := range tables {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		at := bytes.Index(b, []byte(victimKey))
		if at >= 0 && record == bytes.Contains(b, []byte(victimValue)) {
			b[at] ^= 1
			require.NoError(t, os.WriteFile(name, b, 0o600))
		}
	}
	require.Contains(t, verifyData(m), "checksum mismatch")
	m.Launch()
	m.Out.Await(t, "ready to serve client requests")
}

// verifyData returns the faults that `cairn verify` finds.
func verifyData(m *process.Member) string {
	out, err := exec.Command(process.Binary, "verify", "--data-dir", m.Dir).CombinedOutput()
	if err == nil {
		return ""
	}
	return fmt.Sprint(string(out), err)
}

func awaitAlarms(t *testing.T, c *clientv3.Client, n int) {
	t.Helper()
	testtime.Until(t, "the alarms", func() bool {
		r, err := c.AlarmList(testtime.Context(t))
		return err == nil && len(r.Alarms) == n
	})
}

func swapVictim(t *testing.T, c *clientv3.Client) error {
	_, err := c.Txn(testtime.Context(t)).
		If(clientv3.Compare(clientv3.Value(victimKey), "=", victimValue)).
		Then(clientv3.OpPut(victimKey, "new")).Commit()
	return err
}

func TestADamagedRecordIsHealed(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"answer", "compare", "compare in a replay"} {
		t.Run(name, func(t *testing.T) {
			g := withSavedIndex(t, 3)
			bad := g.Followers()[0]
			well := g.Connect(g.Others(bad)...)
			restartDamaged(t, bad, true)
			bad.Out.Await(t, "the database is damaged")
			awaitAlarms(t, well, 1)
			if name == "answer" {
				_, err := well.Put(testtime.Context(t), victimKey, "new", clientv3.WithPrevKV())
				require.NoError(t, err)
			} else {
				require.NoError(t, swapVictim(t, well))
				bad.Out.Await(t, `"halted":true`)
			}
			if name == "compare in a replay" {
				bad.Stop()
				bad.Launch()
				bad.Out.Await(t, "ready to serve client requests")
				bad.Out.Await(t, `"halted":true`)
			}
			_, err := well.Put(testtime.Context(t), "goes", "on")
			require.NoError(t, err)

			out, err := exec.Command(process.Binary, "member", "heal", "--endpoints",
				bad.URL()).CombinedOutput()
			require.NoError(t, err, "%s %s", out, bad.Out)
			awaitAlarms(t, well, 0)
			r, err := bad.Connect().Put(testtime.Context(t), victimKey, "", clientv3.WithPrevKV())
			require.NoError(t, err)
			require.Equal(t, "new", string(r.PrevKv.Value))
			bad.Kill()
			require.Empty(t, verifyData(bad))
			bad.Start()
			g.Agree()
		})
	}
}

func TestADamagedSingleMemberStarts(t *testing.T) {
	t.Parallel()
	for _, compare := range []bool{false, true} {
		m := withSavedIndex(t, 1).Members[0]
		restartDamaged(t, m, true)
		c := m.Connect()
		awaitAlarms(t, c, 1)
		_, err := c.Get(testtime.Context(t), victimKey)
		require.Equal(t, codes.DataLoss, status.Code(err), err)
		require.NotContains(t, err.Error(), m.Dir)
		_, err = c.AlarmDisarm(testtime.Context(t), &clientv3.AlarmMember{})
		require.NoError(t, err)
		if compare {
			require.Error(t, swapVictim(t, c))
			m.Out.Await(t, `"halted":true`)
		} else {
			_, err = c.Put(testtime.Context(t), victimKey, "new", clientv3.WithPrevKV())
			require.ErrorContains(t, err, "this request was executed")
		}
		m.Kill()
		m.Launch()
		m.Out.Await(t, "ready to serve client requests")
		r, err := m.Connect().Get(testtime.Context(t), "k5 1", clientv3.WithSerializable())
		require.NoError(t, err)
		require.Len(t, r.Kvs, 1)
	}
}

func TestTheDataOfADamagedSingleMemberAreSaved(t *testing.T) {
	t.Parallel()
	m, work := process.NewGroup(t, 1).Members[0], t.TempDir()
	shell := func(line string) (string, error) {
		cmd := exec.Command("sh", "-c", `cairn() { "$0" "$@"; }; `+line, process.Binary)
		cmd.Dir = work
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	c := m.Connect()
	_, err := c.Put(testtime.Context(t), victimKey, victimValue)
	require.NoError(t, err)
	_, err = c.Defragment(testtime.Context(t), m.URL()) // it writes the tables
	require.NoError(t, err)
	tables, err := filepath.Glob(filepath.Join(m.Dir, "member", "db", "*.sst"))
	require.NoError(t, err)
	for _, name := range tables {
		if err := os.Truncate(name, 10); !os.IsNotExist(err) { // a merge has replaced it
			require.NoError(t, err)
		}
	}
	out, err := shell("cairn ctl snapshot save backup.db --endpoints " + m.URL())
	require.Error(t, err, out)
	awaitAlarms(t, c, 1)

	out, err = shell("cairn doctor --endpoints " + m.URL())
	require.Error(t, err)
	require.Contains(t, out, "do not stop it")
	out, err = shell(regexp.MustCompile(`cairn dump .*`).FindString(out))
	require.NoError(t, err, out)
	m.Stop()
	out, err = shell("cairn restore " + m.Dir + " --data-dir new")
	require.NoError(t, err, out)
	require.Contains(t, out, "The log has all")
	require.Contains(t, out, "number of keys: 1.")

	fresh := process.NewGroup(t, 1).Members[0]
	out, err = shell("cairn load --overwrite rescued.jsonl --endpoints " + fresh.URL())
	require.NoError(t, err, out)
	r, err := fresh.Connect().Get(testtime.Context(t), victimKey)
	require.NoError(t, err)
	require.Equal(t, victimValue, string(r.Kvs[0].Value))
}

func TestASingleMemberFindsDamageBehindItsCaches(t *testing.T) {
	t.Parallel()
	m := process.NewGroup(t, 1, "--corrupt-check-time", "1s").Members[0]
	ctx, c := testtime.Context(t), m.Connect()
	_, err := c.Put(ctx, victimKey, victimValue)
	require.NoError(t, err)
	_, err = c.Defragment(ctx, m.URL()) // it writes the tables
	require.NoError(t, err)
	_, err = c.HashKV(ctx, m.URL(), 0) // it brings them into the cache
	require.NoError(t, err)

	tables, err := filepath.Glob(filepath.Join(m.Dir, "member", "db", "*.sst"))
	require.NoError(t, err)
	for _, name := range tables {
		b, _ := os.ReadFile(name) // a merge may have replaced it
		if at := bytes.Index(b, []byte(victimValue)); at >= 0 {
			f, err := os.OpenFile(name, os.O_WRONLY, 0)
			require.NoError(t, err)
			_, err = f.WriteAt(make([]byte, 64), int64(at))
			require.NoError(t, errors.Join(err, f.Close()))
		}
	}
	m.Out.Await(t, "do not stop this member")
	awaitAlarms(t, c, 1)

	var entry struct{ Msg string }
	line := regexp.MustCompile(`.*do not stop this member.*`).FindString(m.Out.String())
	require.NoError(t, json.Unmarshal([]byte(line), &entry))
	advice := strings.Split(entry.Msg, "`")[1]
	dump := exec.Command("sh", "-c", `cairn() { "$0" "$@"; }; `+advice, process.Binary)
	dump.Dir = t.TempDir()
	out, err := dump.CombinedOutput()
	require.NoError(t, err, "%s", out)

	fresh := process.NewGroup(t, 1).Members[0]
	out, err = exec.Command(process.Binary, "load", filepath.Join(dump.Dir, "rescued.jsonl"),
		"--endpoints", fresh.URL()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	r, err := fresh.Connect().Get(ctx, victimKey)
	require.NoError(t, err)
	require.Equal(t, victimValue, string(r.Kvs[0].Value))
}

func TestADamagedSavedIndexIsMadeAnew(t *testing.T) {
	t.Parallel()
	m := withSavedIndex(t, 1).Members[0]
	restartDamaged(t, m, false)
	m.Out.Await(t, "the saved index is damaged")
	m.Out.Await(t, "saved the index")
	c := m.Connect()
	_, err := c.Defragment(testtime.Context(t), m.URL())
	require.NoError(t, err)
	require.NoError(t, swapVictim(t, c))
	awaitAlarms(t, c, 0)
	m.Stop()
	require.Empty(t, verifyData(m))
}
