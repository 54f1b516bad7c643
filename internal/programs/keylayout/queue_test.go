package keylayout

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEachKeyOfAQueueHasItsPartAndItsRole(t *testing.T) {
	for _, c := range []struct {
		infix string
		lease int64
		part  QueuePart
		role  Role
	}{
		{"/", 0, PartTask, RoleTask},
		{".taken/", someLease, PartClaim, RoleClaim},
		{".taken/attempts/", 0, PartCounter, RoleClaim},
		{".taken/failures/", 0, PartFailure, RoleClaim},
		{".failed/", 0, PartAside, RoleTask},
		{".taken/set-aside/", 0, PartAsideFailure, RoleClaim},
		{".taken/paused/", 0, PartPause, RoleClaim},
		{".taken/queue.taken/attempts/", 0, PartMark, RoleClaim},
	} {
		key := "shop/mails" + c.infix + noTask
		got, ok := QueueKeyOf(key, c.lease)
		require.True(t, ok, key)
		require.Equal(t, QueueKey{"shop/mails", noTask, c.part}, got)
		require.Equal(t, c.role, RoleOf(key, `{"version":1}`, c.lease), key)
	}
	require.Equal(t, "mails.taken/paused/0000000000000000000", PauseKey("mails"))
	require.Equal(t, "mails.taken/queue.taken/attempts/0000000000000000000", MarkKey("mails"))
}

func TestOtherKeysBelongToNoQueue(t *testing.T) {
	for _, c := range roleCases {
		_, ok := QueueKeyOf(c.key, c.lease)
		require.Equal(t, c.want == RoleTask || c.want == RoleClaim, ok, c.key)
	}
	require.Equal(t, RoleSetting, RoleOf("shop.taken/set-aside/limit", "3", 0))
}

func TestTaskTime(t *testing.T) {
	added := time.Unix(1_799_155_200, 0).UTC()
	for _, id := range []string{TaskID(added), "1799155200N", "1799155200%N"} {
		require.Equal(t, added, TaskTime(id), id)
	}
	for _, id := range []string{"", "17", "order-17", "9999999999999999999"} {
		require.Zero(t, TaskTime(id), id)
	}
}
