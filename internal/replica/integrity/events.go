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

// AlarmPostponed is DataDiffers without an alarm, because some members cannot take part yet.
type AlarmPostponed struct{ Member cluster.ID }

// NotCompared tells that this member's database is too large to be compared after a start.
type NotCompared struct{ InUse int64 }

// DiffersBesideEtcd is DataDiffers beside an etcd, where no member raises an alarm.
type DiffersBesideEtcd struct {
	Members []cluster.ID
	Rev     int64
}

func (e *DiffersBesideEtcd) String() string {
	return fmt.Sprintf("DiffersBesideEtcd Members:%s Rev:%d", cluster.Join(e.Members), e.Rev)
}

// Incomparable names all connected members that several comparisons in a row have missed. Nobody
// knows whether their data are right.
type Incomparable struct{ Members []cluster.ID }

func (e *Incomparable) String() string { return "Incomparable Members:" + cluster.Join(e.Members) }
