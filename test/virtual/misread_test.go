package virtual_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/test/misread"
	"github.com/cairn-kv/cairn/test/virtual"
)

// misreadLastPut comes after all other checks, because the member gives wrong responses until the
// alarm.
func (r *run) misreadLastPut() {
	if r.misreads == "" {
		return
	}
	serving := slices.DeleteFunc(slices.Clone(r.c.Members), func(m *virtual.Member) bool {
		return !m.Serves()
	})
	odd, sound := serving[r.misreader], serving[(r.misreader+1)%len(serving)]
	misreadPut(r.t, r.c, odd, sound, r.misreads)
	heal(r.t, r.c.Etcd(odd.URL()))
}

// misreadPut has a member skip or alter a put, and waits for the alarm.
func misreadPut(t *testing.T, c *virtual.Cluster, odd, sound *virtual.Member, kind misread.Kind) {
	k := c.Etcd(sound.URL())
	read, err := c.Etcd(odd.URL()).Get(t.Context(), misread.Key)
	require.NoError(t, err)
	require.Empty(t, corruptMembers(t, k))

	odd.Misreads.Arm(kind)
	_, err = k.Put(t.Context(), misread.Key, "right")
	require.NoError(t, err)
	for began := time.Now(); !refuses(odd); time.Sleep(2 * time.Second) {
		require.Less(t, time.Since(began), 2*time.Minute, "nobody sees that %s %s", odd.Name, kind)
	}
	time.Sleep(time.Second) // it may have led
	require.Equal(t, []uint64{read.Header.MemberId}, corruptMembers(t, k))
}

func refuses(m *virtual.Member) bool {
	_, health := m.Get("/health")
	return strings.Contains(health, "ALARM CORRUPT")
}

func corruptMembers(t *testing.T, k *clientv3.Client) (ids []uint64) {
	list, err := k.AlarmList(t.Context())
	require.NoError(t, err)
	for _, a := range list.Alarms {
		if a.Alarm == pb.AlarmType_CORRUPT {
			ids = append(ids, a.MemberID)
		}
	}
	return ids
}

// heal follows misreadPut.
func heal(t *testing.T, k *clientv3.Client) {
	require.NoError(t, k.ActiveConnection().Invoke(t.Context(), access.HealMethod,
		new(emptypb.Empty), new(emptypb.Empty)))
	read, err := k.Get(t.Context(), misread.Key)
	require.NoError(t, err)
	require.Equal(t, "right", string(read.Kvs[0].Value))
	require.Empty(t, corruptMembers(t, k))
}
