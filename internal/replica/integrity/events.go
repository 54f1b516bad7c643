package integrity

import (
	"fmt"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// DataDiffers tells that a member holds other data than most, or that no majority agrees
// (Member 0).
type DataDiffers struct {
	Member     cluster.ID
	Rev        int64
	CompactRev int64
	Hash       uint32
}

func (e *DataDiffers) String() string {
	return fmt.Sprintf("DataDiffers Member:%v Rev:%d CompactRev:%d Hash:%d",
		e.Member, e.Rev, e.CompactRev, e.Hash)
}

// AlarmPostponed is DataDiffers without an alarm, because some members cannot take part yet.
type AlarmPostponed struct{ Member cluster.ID }

func (e *AlarmPostponed) String() string { return fmt.Sprint("AlarmPostponed Member:", e.Member) }

// NotCompared tells that this member's database is too large to be compared after a start.
type NotCompared struct{ InUse int64 }

func (e *NotCompared) String() string { return fmt.Sprint("NotCompared InUse:", e.InUse) }

// GuestDiffers is DataDiffers on a learner beside an etcd, which raises no alarm.
type GuestDiffers struct {
	Members []cluster.ID
	Rev     int64
}

func (e *GuestDiffers) String() string {
	return fmt.Sprintf("GuestDiffers Members:%s Rev:%d", cluster.Join(e.Members), e.Rev)
}
