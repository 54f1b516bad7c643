//go:build sabotage

package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// sabotageSeeds is within how many seeds the checks have to find a defect.
const sabotageSeeds = 200

// sabotages lists the defects that the checks have to find. tune changes the plan so that the
// defect has an effect more often. The search begins at the seed first, which found the defect when
// it was written down. An outdated one only costs time; "make sim" prints the present ones.
var sabotages = []struct {
	name     string
	tune     func(*plan)
	first    uint64
	sabotage Sabotage
}{
	{"jobs are reported before they are durable", nil, 1,
		Sabotage{Replica: replica.Sabotage{AckBeforeSync: true}, Blind: true}},
	{"followers report jobs before they are durable", answering, 16,
		Sabotage{Replica: replica.Sabotage{FollowerAckBeforeSync: true}, Blind: true}},
	{"a base of the archive lacks the request IDs", nil, 4, Sabotage{BackupAsBase: true}},
	{"syncs do nothing", nil, 1,
		Sabotage{Write: replica.WriteSabotage{NoSync: true}, Blind: true}},
	{"the log is released too early", nil, 1,
		Sabotage{Replica: replica.Sabotage{ForgetHistory: true}}},
	{"the applied index is stored before its entry", nil, 1,
		Sabotage{Machine: machine.Sabotage{IndexBeforeEntry: true}}},
	{"votes are not saved", voting, 174,
		Sabotage{Write: replica.WriteSabotage{VoteNotSaved: true}, Blind: true}},
	{"terms are not saved", three, 22,
		Sabotage{Write: replica.WriteSabotage{TermNotSaved: true}, Blind: true}},
	{"entries that replace others are not written", diverging, 118,
		Sabotage{Write: replica.WriteSabotage{KeepConflicts: true}, Blind: true}},
	{"reads show an old state", nil, 4,
		Sabotage{Replica: replica.Sabotage{StaleReads: true}}},
	{"leaders answer reads without a quorum", three, 15,
		Sabotage{Replica: replica.Sabotage{LocalReads: true}}},
	{"the only voter forgets that learners answer too", learning, 31,
		Sabotage{Replica: replica.Sabotage{SoleReads: true}}},
	{"a former leader answers the reads of a follower", deposing, 5,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnyRole: true}}}},
	{"a new leader answers a follower before its first commit", electing, 11,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnyCommit: true}}}},
	{"a learner and its leader count as a quorum", withLearners, 8,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnySender: true}}}},
	{"two of five voters count as a quorum", twoOfFive, 0,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnySize: true}}}},
	{"IDs of reads are used again", hectic, 54,
		Sabotage{Replica: replica.Sabotage{ReuseReadIDs: true}}},
	{"writes that clients repeat take effect again", repeating, 63,
		Sabotage{Machine: machine.Sabotage{RepeatWrites: true}}},
	{"a sick member refuses writes that it has sent", redirecting, 28,
		Sabotage{Replica: replica.Sabotage{RefuseSent: true}}},
	{"commands are proposed twice", nil, 0,
		Sabotage{Replica: replica.Sabotage{ProposeTwice: true}}},
	{"leaders accept proposals that were overtaken", three, 16,
		Sabotage{Replica: replica.Sabotage{AcceptOvertaken: true}}},
	{"membership changes are applied twice", changing, 51,
		Sabotage{Replica: replica.Sabotage{ConfTwice: true}}},
	{"membership changes do not reach raft", changing, 3,
		Sabotage{Replica: replica.Sabotage{ConfMissed: true}}},
	{"two membership changes at once", changing, 11,
		Sabotage{Replica: replica.Sabotage{ConfDelayed: true}}},
	{"a snapshot is installed without a mark", lagging, 0,
		Sabotage{Write: replica.WriteSabotage{NoMark: true}}},
	{"it is not durable which database is in use", lagging, 129,
		Sabotage{Datadir: datadir.Sabotage{ForgetUse: true}}},
	{"the disk lies about flushes", installing, 0,
		Sabotage{LyingDisk: true}},
	{"a new log gets its members in a second step", starting, 6,
		Sabotage{Datadir: datadir.Sabotage{MembersLater: true}}},
	{"a start deletes databases before it has opened one", damaging, 10,
		Sabotage{Datadir: datadir.Sabotage{DeleteFirst: true}}},
	{"a snapshot that comes again takes the state back", lagging, 39,
		Sabotage{Replica: replica.Sabotage{RollBack: true}}},
	{"watches are resumed too late", nil, 0,
		Sabotage{Watch: watch.Sabotage{ResumeLate: true}}},
	{"what is over in the tree does not end", nil, 4,
		Sabotage{Replica: replica.Sabotage{NoTreeSync: true}}},
	{"leases are revoked twice", nil, 85,
		Sabotage{Replica: replica.Sabotage{RevokeTwice: true}}},
	{"a leader of the past ends leases", revokingLate, 5,
		Sabotage{Replica: replica.Sabotage{ForwardRevokes: true}}},
	{"leases are renewed without a quorum", three, 173,
		Sabotage{Replica: replica.Sabotage{LocalRenewals: true}}},
	{"a former leader renews leases for a member of a later term", renewingAstray, 0,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnyRole: true}}}},
	{"a learner confirms renewals", renewing(withLearners), 36,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnySender: true}}}},
	{"one of four followers confirms renewals", renewing(twoOfFive), 0,
		Sabotage{Replica: replica.Sabotage{Pair: node.PairSabotage{AnySize: true}}}},
	{"a leader renews a lease whose revoke is its next entry to apply", renewingBehind, 0,
		Sabotage{Replica: replica.Sabotage{UnappliedRenewals: true}}},
	{"leases are renewed without the log before the upgrade is finished", upgrading, 0,
		Sabotage{Replica: replica.Sabotage{IgnoreLevel: true}}},
	{"a renewal overtakes a checkpoint", renewingLate, 137,
		Sabotage{Replica: replica.Sabotage{OvertakeCheckpoints: true}}},
	{"a new leader counts from the last renewal in the log", moving, 86,
		Sabotage{Replica: replica.Sabotage{ForgetRenewals: true}}},
	{"each election prolongs a lease until its checkpoint", moving, 109,
		Sabotage{Replica: replica.Sabotage{KeepOpen: true}}},
	{"deadlines begin anew with each leader", three, 23,
		Sabotage{Replica: replica.Sabotage{ResetDeadlines: true}}},
	{"an outage counts against leases", three, 75,
		Sabotage{Replica: replica.Sabotage{CountOutages: true}}},
	{"a renewal is believed though the lease had ended", moving, 110,
		Sabotage{Replica: replica.Sabotage{TrustRenewals: true}}},
	{"snapshots without use are kept", outdating, 5,
		Sabotage{Replica: replica.Sabotage{KeepSnapshots: true}}},
	{"membership changes are proposed again after their effect", changing, 4,
		Sabotage{Replica: replica.Sabotage{RepeatChanges: true}}},
	{"commands are proposed again that an etcd passes on", mixed, 13,
		Sabotage{Replica: replica.Sabotage{RepeatBesideEtcd: true}}},
	{"members that have failed take entries", failing, 0,
		Sabotage{Replica: replica.Sabotage{FailedTakesEntries: true}}},
	{"those who wait get no answer when a member stops", restarting, 0,
		Sabotage{Replica: replica.Sabotage{SilentStop: true}}},
	{"members compare hashes where no key lives", locking, 60,
		Sabotage{Replica: replica.Sabotage{CompareUnsteady: true}}},
	{"a txn that cannot read the database counts as refused", unreadable, 0,
		Sabotage{Machine: machine.Sabotage{RefuseUnread: true}}},
	{"a start goes back to the database before a heal", healing, 19,
		Sabotage{Datadir: datadir.Sabotage{UndoHeal: true}}},
	{"a heal that is given up closes the database in use", healing, 1,
		Sabotage{Replica: replica.Sabotage{HealRemovesInUse: true}}},
	{"a hole in the log is taken for a torn write", losingSectors, 16,
		Sabotage{WAL: wal.Sabotage{CutAtHole: true}}},
	{"leaders go on without a disk", three, 157,
		Sabotage{Replica: replica.Sabotage{StalledLeaders: true}}},
	{"commands of any size are admitted", filling, 0,
		Sabotage{Replica: replica.Sabotage{AdmitLarge: true}}},
	{"members admit commands however far behind they are", behind, 0,
		Sabotage{Replica: replica.Sabotage{AdmitBehind: true}}},
	{"members that have failed admit commands", writingToFailed, 52,
		Sabotage{Replica: replica.Sabotage{AdmitFailed: true}}},
	{"writes of the v2 API are admitted beside an etcd", etcdJoins, 8,
		Sabotage{Replica: replica.Sabotage{AdmitV2: true}}},
	{"writes with a quota are admitted beside an etcd", etcdJoins, 4,
		Sabotage{Replica: replica.Sabotage{AdmitDiverging: true}}},
	{"limits are set before a new member has connected", etcdJoins, 29,
		Sabotage{Replica: replica.Sabotage{TrustSilent: true}}},
	{"databases outgrow their quota", filling, 0,
		Sabotage{Replica: replica.Sabotage{IgnoreQuota: true}}},
	{"a full disk takes writes", filling, 0,
		Sabotage{Replica: replica.Sabotage{IgnoreFullDisk: true}}},
	{"space is measured only at the start", filling, 0,
		Sabotage{Replica: replica.Sabotage{MeasureOnce: true}}},
	{"one large write raises the alarm", filling, 10,
		Sabotage{Replica: replica.Sabotage{EagerAlarm: true}}},
}

// filling fills databases and disks.
func filling(p *plan) {
	onlyKeys(p)
	p.faults = nil
	p.limitSpace(12 << 10)
}

// behind lets many committed entries wait to be applied.
func behind(p *plan) { p.voters, p.slowApply, p.applyGap = 3, 15, 5 }

// etcdJoins adds members to a cluster with quotas. The second one is an etcd.
func etcdJoins(p *plan) {
	*p = faultlessPlan(3)
	p.membership, p.limits = true, true
	p.etcd, p.etcdMember = true, 4
}

// three uses three voters.
func three(p *plan) { p.voters = 3 }

// learning begins with one voter and adds learners.
func learning(p *plan) {
	p.voters = 1
	p.membership = true
	p.slowApply = 5
}

// changing adds and removes members.
func changing(p *plan) { p.voters, p.membership = 3, true }

// onlyKeys leaves out all clients except those that read and write keys. Seeds take less time then.
func onlyKeys(p *plan) {
	p.observers, p.leaseClients, p.treeClients, p.waiters = 0, 0, 0, 0
	p.users, p.mirror, p.limits, p.spoil = false, false, false, false
	p.crashBoot = 0
}

// voting causes many elections, and crashes members directly after they have voted.
func voting(p *plan) {
	onlyKeys(p)
	p.voters = 5
	p.clients = 1
	p.faultInterval = 150 * time.Millisecond
	p.membership = false
	p.faults = []fault{faultNamed("crash after an answer"), faultNamed("crash after an answer"),
		faultNamed("crash of the leader"),
		faultNamed("transfer"), faultNamed("false report"), faultNamed("pair")}
}

// answering crashes members directly after they have sent a message.
func answering(p *plan) {
	p.voters = 3
	p.faultInterval = 300 * time.Millisecond
	p.membership = false
	p.faults = []fault{faultNamed("crash after an answer"), faultNamed("crash after an answer"),
		faultNamed("power loss"), faultNamed("stall")}
}

// repeating makes clients repeat many writes.
func repeating(p *plan) {
	answering(p)
	p.repeats, p.clients, p.think = true, 8, 15*time.Millisecond
}

// hectic restarts members while answers to their earlier lives are still on the way.
func hectic(p *plan) {
	onlyKeys(p)
	p.voters = 3
	p.faultInterval = 300 * time.Millisecond
	p.membership = false
	p.clients = 10
	p.think = 20 * time.Millisecond
	p.link.late = 40
	p.link.repeat = 0
	p.link.minDelay = 10 * time.Millisecond
	p.link.maxDelay = 80 * time.Millisecond
	p.faults = []fault{faultNamed("crash"), faultNamed("crash after an answer"),
		faultNamed("crash after an answer")}
}

// moving changes the leader often.
func moving(p *plan) {
	p.voters = 3
	p.faultInterval = 500 * time.Millisecond
	p.leaseClients = 12
	p.faults = []fault{faultNamed("transfer"), faultNamed("stall"), faultNamed("pause"),
		faultNamed("crash of the leader")}
}

// revokingLate keeps the revokes of a leader behind its disk, until another member leads.
func revokingLate(p *plan) {
	moving(p)
	p.clients, p.leaseClients, p.batchProposals, p.faultInterval = 1, 60, true, time.Second
	p.faults = []fault{faultNamed("stall"), faultNamed("transfer")}
}

// upgrading finishes an upgrade in the middle of the run.
func upgrading(p *plan) { p.voters, p.membership, p.upgradeAt = 3, false, 10*time.Second }

// renewingLate keeps checkpoints under way for long, while many clients renew leases.
func renewingLate(p *plan) {
	*p = faultlessPlan(3)
	p.leaseClients, p.syncTime, p.faultInterval = 60, 300*time.Millisecond, 5*time.Second
	p.faults = []fault{faultNamed("transfer")}
}

// mixed moves leadership away from an etcd member while clients write.
func mixed(p *plan) {
	moving(p)
	p.besideEtcd()
	p.link.late, p.link.maxDelay = 20, 50*time.Millisecond
}

// restarting stops members in good order.
func restarting(p *plan) {
	p.clients, p.think = 10, 20*time.Millisecond
	p.faults = []fault{faultNamed("restart")}
}

// locking has only clients that create a key and delete it soon.
func locking(p *plan) {
	*p = faultlessPlan(3)
	p.locks = true
	p.faultInterval = time.Second
	p.faults = []fault{faultNamed("restart"), faultNamed("crash")}
}

// unreadable makes databases unreadable.
func unreadable(p *plan) {
	p.voters, p.faultInterval = 3, 500*time.Millisecond
	p.faults = []fault{faultNamed("read error")}
}

// healing heals members that have just installed a snapshot, and crashes them before a flush.
func healing(p *plan) {
	lagging(p)
	onlyKeys(p)
	p.membership = false
	p.clients = 2
	p.flushEvery = time.Minute
	p.faultInterval = 300 * time.Millisecond
	p.crashImage = 20
	heal := fault{"heal", 0, false, func(s *system) {
		for _, m := range s.running() {
			if m.leadTerm == 0 {
				s.heal(m)
			}
		}
	}}
	p.faults = []fault{faultNamed("crash"), heal, heal}
}

// losingSectors damages logs that have few segments.
func losingSectors(p *plan) {
	onlyKeys(p)
	p.voters = 3
	p.segmentSize = 64 << 10
	p.faultInterval = 300 * time.Millisecond
	p.faults = []fault{faultNamed("damaged disk")}
}

// failing causes errors of disks and databases.
func failing(p *plan) {
	p.voters, p.faultInterval = 3, 500*time.Millisecond
	p.clients, p.think = 10, 20*time.Millisecond
	p.faults = []fault{faultNamed("disk error"), faultNamed("database error")}
}

// writingToFailed sends writes to members that have failed. The clients soon avoid these.
func writingToFailed(p *plan) {
	failing(p)
	write := fault{"write to failed members", 0, false, func(s *system) {
		for _, m := range s.running() {
			if m.failed {
				m.enter(m.life, func() error {
					m.propose(wire.KindPut, &pb.PutRequest{Key: []byte("k")}, nil)
					return nil
				})
			}
		}
	}}
	p.faults = append(p.faults, write, write)
}

// diverging gives the members different entries at the end of their logs.
// There are few writes, so that they crash before the next flush.
func diverging(p *plan) {
	*p = faultlessPlan(3)
	onlyKeys(p)
	p.batchProposals, p.keepEntries, p.flushEvery = false, 5000, time.Hour
	p.faultInterval, p.think = time.Second, 500*time.Millisecond
	p.faults = []fault{faultNamed("isolation"), faultNamed("isolation"), faultNamed("power loss")}
}

// starting crashes the only member in the middle of its starts.
func starting(p *plan) { p.voters, p.crashBoot = 1, 80 }

// installing crashes members while they install snapshots.
func installing(p *plan) {
	lagging(p)
	p.crashImage = 100
}

// outdating changes the leader so often that many snapshots arrive with an old term.
func outdating(p *plan) {
	lagging(p)
	p.voters, p.cutImages, p.crashImage = 5, 0, 0
	p.faultInterval = 100 * time.Millisecond
	p.faults = append(slices.Repeat([]fault{faultNamed("transfer")}, 20), faultNamed("isolation"))
}

// damaging damages the disks of members that have more than one database.
func damaging(p *plan) {
	lagging(p)
	p.faults = append(p.faults, faultNamed("damaged disk"), faultNamed("damaged disk"))
}

// lagging makes members miss so many entries that they need snapshots.
func lagging(p *plan) {
	p.voters = 3
	p.keepEntries = 3
	p.flushEvery = 500 * time.Millisecond
	p.faultInterval = time.Second
	p.faults = []fault{faultNamed("crash"), faultNamed("crash"), faultNamed("isolation"),
		faultNamed("power loss"), faultNamed("crash at work")}
}

// findSabotage adds defect number i, and returns the seed with which the checks find it.
func findSabotage(t *testing.T, i int) uint64 {
	x := sabotages[i]
	x.tune = func(p *plan) {
		p.redirects = false // most defects need clients on the member that has a fault
		if tune := sabotages[i].tune; tune != nil {
			tune(p)
		}
	}
	for n := range uint64(sabotageSeeds) {
		seed := (x.first + n) % sabotageSeeds
		_, err := play(t, Options{Seed: seed, Sabotage: x.sabotage, tune: x.tune})
		var f *Failed
		if !errors.As(err, &f) {
			continue
		}
		t.Logf("seed %d, %s: %.250v", seed, f.Checker, f.Err)
		if f.Checker != "panic" { // after a panic, no check has noticed anything
			_, err = play(t, Options{Seed: seed, tune: x.tune})
			require.NoError(t, err, "the seed fails without the defect, too")
			return seed
		}
	}
	t.Fatal("no seed has found the defect")
	return 0
}
