//go:build e2e && unix

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/damage"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A member whose data differs is reported by an alarm, and answers no requests. The others
// continue. The member then replaces its data by that of another member, on command, and serves
// again.
func TestCorruptMemberIsNamedAndHeals(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	for i := range 200 {
		_, err := c.Put(testtime.Context(t), fmt.Sprint("k", i), fmt.Sprintf("value-%d-", i))
		require.NoError(t, err)
	}
	bad := g.Followers()[0]
	well := g.Others(bad)
	id := g.Status(bad).Header.MemberId
	g.Agree()
	bad.Stop()
	damage.Value(t, bad, "value-77-")
	bad.Start()
	wc := g.Connect(well...)
	testtime.Until(t, "the alarm", func() bool {
		r, err := wc.AlarmList(testtime.Context(t))
		return err == nil && len(r.Alarms) == 1 && r.Alarms[0].MemberID == id
	})
	_, err := wc.Put(testtime.Context(t), "goes", "on")
	require.NoError(t, err)
	bc := g.Connect(bad)
	testtime.Until(t, "the refusal of reads", func() bool {
		// real time: an attempt that times out is repeated
		attempt, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := bc.Get(attempt, "k77", clientv3.WithSerializable())
		return err != nil && bytes.Contains([]byte(err.Error()), []byte("corrupt cluster"))
	})
	_, err = bc.Put(testtime.Context(t), "k", "v")
	require.ErrorContains(t, err, "corrupt cluster")

	out, err := exec.Command(process.Binary, "doctor", "--endpoints",
		well[0].URL()).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), fmt.Sprintf("alarm CORRUPT of member %x", id))
	out, err = exec.Command(process.Binary, "ctl", "member", "heal", "--endpoints",
		bad.URL()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	r, err := wc.AlarmList(testtime.Context(t))
	require.NoError(t, err)
	require.Empty(t, r.Alarms)
	got, err := bc.Get(testtime.Context(t), "k77")
	require.NoError(t, err)
	require.Equal(t, "value-77-", string(got.Kvs[0].Value))
	_, err = bc.Put(testtime.Context(t), "k", "v")
	require.NoError(t, err)
	g.Agree()
	bad.Kill()
	bad.Start()
	g.Agree()
	bad.Stop()
	verified, err := exec.Command(process.Binary, "verify", "--data-dir", bad.Dir).CombinedOutput()
	require.NoError(t, err, "%s", verified)
}
