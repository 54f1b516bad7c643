package keylayout

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	someLease = 0x694d9b1c2e3f4a05 // 7587891492526443013
	someTask  = "1799155200418230114"
)

var roleCases = []struct {
	key, value string
	lease      int64
	want       Role
}{
	{"shop/db/password", "secret", 0, RoleSetting},
	{"shop/db/addr", "db:5432", someLease, RoleSetting},
	{"shop/redis", `{"addr":"redis:6379"}`, 0, RoleSetting},
	{"shop/17", "a number", 0, RoleSetting},
	{"shop/order-17", "an ID that a producer has chosen", 0, RoleSetting},
	{"shop/1799155200", "a telephone", 0, RoleSetting},
	{"shop/" + someTask + "0", "", 0, RoleSetting},
	{"shop/" + someTask + "\n", "", 0, RoleSetting},
	{"shop/" + someTask + "/name", "", 0, RoleSetting},
	{"shop/" + someTask, "no producer gives a lease", someLease, RoleSetting},
	{someTask, "", 0, RoleSetting},
	{"shop/pool/drained", "true", 0, RoleSetting},
	{"shop/backup.last-run", "2027-01-05", 0, RoleSetting},
	{"shop/seats.taken/12", "anna", 0, RoleSetting},
	{"shop/deploy/694d9b1c2e3f4a05", "", 0, RoleSetting},
	{"/skydns/local/web/a", `{"host":"10.0.0.1"}`, 0, RoleSetting},

	{RecordRoot + "shop/10.0.0.1:80", `{"version":1}`, someLease, RoleRecord},
	{RecordRoot + "shop/10.0.0.1:80/alive", "", someLease, RoleRecord},
	{RecordRoot + "shop/10.0.0.1:80", `{"version":1}`, 0, RoleRecord}, // as a dump loads it

	{"shop/10.0.0.1:80", `{"Addr":"10.0.0.1:80"}`, someLease, RoleInstance},
	{"shop/10.0.0.1:80", `{"Addr":"10.0.0.1:80"}`, 0, RoleInstance},
	{"shop/unix:/run/shop", `{"Addr":"unix:/run/shop"}`, 0, RoleInstance},
	{"shop/web-1", `{"Op":0,"Addr":"10.0.0.1:80"}`, someLease, RoleInstance},
	{"shop/10.0.0.1:80", "10.0.0.1:80", someLease, RoleInstance},
	{"shop/7587891492526443013", "10.0.0.1:80", someLease, RoleInstance},
	{"shop/10.0.0.1:80/drained", "maintenance", 0, RoleMark},
	{"shop/10.0.0.1:80/drained", "for an hour", someLease, RoleMark},

	{"shop/deploy/694d9b1c2e3f4a05", "", someLease, RoleLock},
	{"shop/leader/694d9b1c2e3f4a05", "10.0.0.1:80", someLease, RoleLock},
	{"shop/7587891492526443013", "", someLease, RoleLock},
	{"shop/read/" + someTask, "", someLease, RoleLock},
	{"shop.taken/694d9b1c2e3f4a05", "", someLease, RoleLock},

	{"shop/" + someTask, "mail to anna", 0, RoleTask},
	{"shop/" + someTask, `{"addr":"anna@example.com"}`, 0, RoleTask},
	{"shop/1799155200N", "", 0, RoleTask},
	{"shop/read/" + someTask, "", 0, RoleTask},
	{"shop.failed/" + someTask, "", 0, RoleTask},
	{"shop.taken/" + someTask, "", someLease, RoleClaim},
	{"shop.taken/" + someTask, "paused", someLease, RoleClaim},
	{"shop.taken/attempts/" + someTask, "2", 0, RoleClaim},

	{"shop/backup.last-run", `{"version":1,"holder":"shop/backup/694d"}`, 0, RoleJob},
	{"shop/backup.last-run", `{"version":2,"holder":"shop/backup/694d"}`, 0, RoleJob},
}

func TestRoleOf(t *testing.T) {
	for _, c := range roleCases {
		require.Equal(t, c.want, RoleOf(c.key, c.value, c.lease), "%+v", c)
	}
}

func TestEachAnnouncementIsAnInstance(t *testing.T) {
	for _, layout := range Writable() {
		a, err := Announce(layout, "web.example.local", "10.0.0.1:80")
		require.NoError(t, err)
		key, value := a.Record(someLease)
		require.Equal(t, RoleInstance, RoleOf(key, value, someLease), layout)
	}
}

func TestATaskHasItsRoleWithAnyClock(t *testing.T) {
	for _, seconds := range []int64{-1, 0, 946_684_800, 1_799_155_200} {
		require.Equal(t, RoleTask, RoleOf("q/"+TaskID(time.Unix(seconds, 0)), "", 0), seconds)
	}
}

// Workers and watches ask for tasks and claims without the value.
func FuzzRoleOf(f *testing.F) {
	for _, c := range roleCases {
		f.Add(c.key, c.value, c.lease)
	}
	f.Fuzz(func(t *testing.T, key, value string, lease int64) {
		if role := RoleOf(key, value, lease); role != RoleInstance && role != RoleJob {
			require.Equal(t, role, RoleOf(key, "", lease))
		}
	})
}

func TestAClaimBlocksNoLock(t *testing.T) {
	empty := func() string { return "" }
	require.False(t, InQueue("shop", "shop/mails.taken/"+someTask, someLease, empty))
	require.True(t, InQueue("a.taken", "a.taken/holder", someLease, empty))
}
