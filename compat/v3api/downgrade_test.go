package v3api

import (
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestDowngrade runs a downgrade, and compares the requests that are rejected before, during and
// after it.
func TestDowngrade(t *testing.T) {
	var got [][]string
	for _, p := range both() {
		s := start(t, p)
		ctx := testtime.Context(t)
		m := pb.NewMaintenanceClient(s.conn)
		var said []string
		ask := func(a pb.DowngradeRequest_DowngradeAction, version string) {
			r, err := m.Downgrade(ctx, &pb.DowngradeRequest{Action: a, Version: version})
			said = append(said, fmt.Sprintf("%v %q: %q %v", a, version, r.GetVersion(), err))
		}
		until := func(storage string) {
			testtime.Until(t, fmt.Sprint("storage version ", storage, " of ", p.Kind), func() bool {
				r, err := m.Status(ctx, &pb.StatusRequest{})
				if err != nil || r.StorageVersion != storage {
					return false
				}
				said = append(said, fmt.Sprint(process.WithCairnsVersion(r.Version),
					r.StorageVersion, r.DowngradeInfo))
				return true
			})
		}
		const validate, enable, undo = pb.DowngradeRequest_VALIDATE, pb.DowngradeRequest_ENABLE,
			pb.DowngradeRequest_CANCEL
		until("3.7.0")
		for _, v := range []string{"", "x", "3", "3.6", "3.6.9", "3.6.0-rc.1", "v3.6", "3.7",
			"3.5.0", "4.6.0", "-3.6.0", "3.6.0.0"} {
			ask(validate, v)
		}
		for _, v := range []string{"x", "3.5"} {
			ask(enable, v)
		}
		ask(pb.DowngradeRequest_DowngradeAction(7), "3.6")
		ask(undo, "")
		ask(enable, "3.6.2")
		ask(enable, "3.6")
		ask(validate, "3.6")
		until("3.6.0")
		ask(validate, "3.5")
		ask(undo, "nothing")
		ask(undo, "")
		until("3.7.0")
		got = append(got, said)
	}
	if !slices.Equal(got[0], got[1]) {
		t.Errorf("etcd:  %q\ncairn: %q", got[0], got[1])
	}
}
