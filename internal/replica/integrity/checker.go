// Package integrity finds members whose data differ from those of the others, and heals them. A
// [Checker] compares hashes and raises the alarm CORRUPT. A [Heal] replaces a member's database.
// They ask through package poll, and give raft nothing but an alarm.
package integrity

import (
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// Config has the options of the comparisons, as replica.Settings describes them.
type Config struct {
	ID           cluster.ID
	CompareEvery time.Duration
	CheckEvery   time.Duration
	CheckAtStart int64
	// SinceDeepCheck is the time from the last deep check to the start.
	SinceDeepCheck time.Duration
	BadData        bool // the last run has ended with wrong data, and there is no alarm for that
	// CompareUnsteady is a defect for tests: hashes count where equal data may have different ones.
	CompareUnsteady bool
}

// Self is the present state of the member.
type Self struct {
	roster.Roster
	Leader   cluster.ID // 0 if it knows none
	LeadTerm uint64     // 0 if it does not lead
	Open     bool       // clients may come
	Alone    bool
	Damaged  bool  // a read of its database has failed
	InUse    int64 // bytes of its database
}

// Member is all that a Checker uses of its replica. A comparison ends in a later round than it
// begins, so the Checker asks for the state when it needs it.
type Member struct {
	Self    func() Self
	Polls   *poll.Polls
	Report  func(event any)
	Propose func(onlyInTerm uint64, alarm *pb.AlarmRequest)
}

// Checker compares the data of the members.
type Checker struct {
	Member
	cfg Config
	// healed has one list for each open question: the members that have got another database since
	// it was asked. 0 stands for this member.
	healed []*[]cluster.ID

	comparedTo int64 // the revision of the last compaction that all members agree on
	lastHashes time.Duration
	comparing  bool
	// comparingStart is set while this member's data is compared after its start.
	comparingStart bool
	startDone      bool // this member's data was compared after its start
	nextStart      time.Duration
	differs        bool // see Differs
	postponed      bool // it has found a difference beside an etcd, and compares again after it
	checking       bool // the members' present data are being compared

	// cleared is set if a majority has confirmed this member's data since its last alarm began.
	cleared bool
	// openedAt is the revision with which the database came into use.
	openedAt int64

	light  lightCheck
	deep   deepSchedule
	misses missCounts
}

// NewChecker returns the checker of a member that has just started.
func NewChecker(cfg Config, m Member) *Checker {
	return &Checker{Member: m, cfg: cfg, differs: cfg.BadData, openedAt: m.Self().View.KV.Rev(),
		deep: deepSchedule{began: -cfg.SinceDeepCheck, ended: -cfg.SinceDeepCheck}}
}

// CompareRegularly begins the periodic comparisons that are due. They are the duty of a leader that
// acts. Beside an etcd, no leader can speak for this member. Every member calls it once a second.
func (c *Checker) CompareRegularly(now time.Duration, acts bool) {
	me := c.Self()
	forItself := me.Open && me.SparesEtcd() && !me.Guest() && !c.differs
	onDuty := (acts || forItself) && !me.Alone
	if !onDuty && c.startDone {
		c.forgetMisses()
	}
	if onDuty {
		c.compareCompactions(now)
		c.compareDigestsOften(now)
	}

	compares := c.cfg.CompareEvery > 0 || c.cfg.CheckEvery > 0
	switch {
	case onDuty && compares:
		c.comparePresent(now)
	case me.Alone || me.Guest() || !compares: // nobody asks for its hash
		c.readOwnData(now)
	default:
		c.deep.standBy(now)
	}
}

// Replaced makes sure that no hash of this member's former database is compared. A quarantine
// lasts until a majority has confirmed the new one.
func (c *Checker) Replaced(quarantined bool) {
	c.openedAt, c.postponed = c.Self().View.KV.Rev(), false
	if c.differs || quarantined {
		c.differs, c.startDone, c.nextStart = true, false, 0
	}
	c.leaveOut(0)
}

// AlarmsChanged leaves the members whose alarms have ended out of all open comparisons: their
// hashes may be those of their former databases.
func (c *Checker) AlarmsChanged(before, now []machine.Alarm) {
	for _, a := range before {
		if a.Type == pb.AlarmType_CORRUPT && !slices.Contains(now, a) {
			c.leaveOut(a.Member)
		}
	}
	if c.differs && slices.Contains(now, alarmOf(c.cfg.ID)) {
		c.differs = false // the alarm takes over
	}
	c.cleared = c.cleared && slices.Contains(before, alarmOf(c.cfg.ID))
}

// Cleared reports whether this member may serve as soon as its alarm ends.
func (c *Checker) Cleared() bool { return c.cleared }

// Disarmed tells that the alarm has ended which kept this member out of service. `alarm disarm`
// ends all alarms and compares nothing, so a quarantine follows.
func (c *Checker) Disarmed() {
	if !c.cleared {
		c.differs, c.startDone, c.postponed, c.nextStart = true, false, false, 0
	}
}

func (c *Checker) leaveOut(id cluster.ID) {
	for _, healed := range c.healed {
		*healed = append(*healed, id)
	}
}

// ask is Polls.Ask, without the hashes of guests, of former databases and of other histories.
func (c *Checker) ask(
	now time.Duration, q poll.Question, to []cluster.ID, done func(time.Duration, []poll.Reply),
) {
	if me := c.Self(); me.WithEtcd() {
		to = slices.DeleteFunc(to, func(id cluster.ID) bool {
			m, _ := me.View.Cluster.Member(id)
			return m.IsLearner && id != c.cfg.ID
		})
	}
	healed := new([]cluster.ID)
	c.healed = append(c.healed, healed)
	c.Polls.Ask(now, q, to, func(now time.Duration, all []poll.Reply) {
		c.healed = slices.DeleteFunc(c.healed, func(h *[]cluster.ID) bool { return h == healed })
		for i, a := range all {
			if slices.Contains(*healed, 0) || slices.Contains(*healed, a.To) ||
				c.Self().Node.Hearing().Foreign(a.To) {
				all[i] = poll.Reply{Question: a.Question, Err: ErrNotCompared}
			}
		}
		done(now, all)
	})
}

// Alarmed reports whether a member has the alarm CORRUPT.
func Alarmed(v *machine.View, id cluster.ID) bool {
	return slices.Contains(v.Alarms, alarmOf(id))
}

func alarmOf(id cluster.ID) machine.Alarm {
	return machine.Alarm{Member: id, Type: pb.AlarmType_CORRUPT}
}

// Alarm returns the command that raises or ends the alarm CORRUPT of a member.
func Alarm(action pb.AlarmRequest_AlarmAction, id cluster.ID) *pb.AlarmRequest {
	return &pb.AlarmRequest{Action: action, MemberID: uint64(id), Alarm: pb.AlarmType_CORRUPT}
}
