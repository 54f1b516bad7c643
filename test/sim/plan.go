package sim

import (
	"math/rand/v2"
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
)

// plan holds everything that a seed decides before the run starts: the size of the cluster, the
// quality of the network, the clients and the faults. Each seed leaves out some kinds of faults,
// because a fault that always happens can hide the effects of others.
type plan struct {
	voters         int // number of voters at the first start
	clients        int
	observers      int
	leaseClients   int
	treeClients    int           // clients that change and read the v2 API
	waiters        int           // clients that wait for changes in the v2 API
	think          time.Duration // average pause between two operations of a client
	keepEntries    uint64        // applied entries that a member keeps in memory for slow members
	batchProposals bool          // proposals wait while the log is being written
	largeBytes     int64         // see replica.Config.LargeBytes
	segmentSize    int64         // size of a log segment in bytes
	flushEvery     time.Duration
	preVote        bool
	suspectEarly   bool
	redirects      bool          // sick members send their clients away
	syncTime       time.Duration // of each write of each log
	slowDisk       time.Duration // additional time of each operation of a log, at most
	slowApply      float64       // percentage of apply jobs that take long
	skew           float64       // largest error of the clocks' speed; 0.01 is one percent
	membership     bool
	etcd           bool          // one member handles proposals of others as etcd does
	etcdMember     int           // the number of that member
	strict         bool          // the cluster refuses membership changes that endanger the quorum
	locks          bool          // a client creates a key and deletes it soon
	spoil          bool          // records in databases go wrong, and an operator heals the members
	users          bool          // users, roles and permissions change
	mirror         bool          // the keys of the v2 API are mirrored in the keyspace
	limits         bool          // quotas are set, changed and removed
	repeats        bool          // clients send writes again that got no answer
	quota          int64         // of each database, in bytes; 0 for none
	applyGap       uint64        // a member refuses commands while more entries wait
	priorities     []int         // of the first members, as leaders
	fleetFaults    []string      // of a run with autopilot
	upgradeAt      time.Duration // when all members have the newest level; 0 if they begin with it
	faults         []fault
	faultInterval  time.Duration // average time between two faults
	link           quality       // quality of every link without a fault
	crashBoot      float64       // percentage of starts that a crash interrupts
	// crashImage is the percentage of snapshots during whose preparation or installation the member
	// crashes.
	crashImage  float64
	cutImages   float64 // percentage of snapshots whose transfer breaks off
	repeatImage float64 // percentage of snapshots that arrive twice
}

// quality describes a link. Rates are percentages of the messages.
type quality struct {
	minDelay time.Duration
	maxDelay time.Duration
	lose     float64
	repeat   float64
	disorder float64 // messages that may overtake others
	late     float64 // messages that take up to four seconds
}

// newPlan draws a plan from a seed. members is the number of voters; 0 lets the seed choose.
func newPlan(seed uint64, members int) plan {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0x706c616e))}
	p := plan{voters: members, clients: 3 + w.rng.IntN(5), observers: 3,
		leaseClients: 3 + w.rng.IntN(5),
		treeClients:  1 + w.rng.IntN(4), waiters: 3,
		think:          w.between(15*time.Millisecond, 150*time.Millisecond),
		keepEntries:    pick(w, []uint64{3, 10, 40, 200, 5000}),
		largeBytes:     pick(w, []int64{0, 0, 1}),
		batchProposals: w.chance(50), segmentSize: pick(w, []int64{4 << 10, 16 << 10, 64 << 10}),
		flushEvery:    w.between(300*time.Millisecond, 8*time.Second),
		faultInterval: w.between(100*time.Millisecond, 1500*time.Millisecond),
		link: quality{minDelay: 100 * time.Microsecond, maxDelay: w.between(500*time.Microsecond,
			8*time.Millisecond)},
		repeatImage: 20}
	if p.voters == 0 {
		p.voters = pick(w, []int{1, 1, 3, 3, 3, 3, 5, 5})
	}
	p.preVote = !w.chance(15)
	p.suspectEarly = seed%4 != 3
	p.redirects = seed%5 != 4
	if seed%7 == 6 {
		p.upgradeAt = 10 * time.Second
	}
	if w.chance(40) {
		p.slowApply = pick(w, []float64{1, 3, 15})
	}
	if w.chance(40) {
		p.skew = w.rng.Float64() * 0.03
	}
	if w.chance(50) {
		p.link.disorder = w.rng.Float64() * 20
	}
	if w.chance(50) {
		p.link.repeat = w.rng.Float64() * 5
	}
	if w.chance(40) {
		p.link.lose = w.rng.Float64() * 5
	}
	if w.chance(50) {
		p.cutImages = w.rng.Float64() * 60
	}
	if w.chance(40) {
		p.link.late = w.rng.Float64() * 2
	}
	if w.chance(40) {
		p.crashBoot = 20
	}
	if w.chance(50) {
		p.crashImage = 40
	}
	p.mirror, p.users = w.chance(50), w.chance(50)
	p.repeats = w.chance(70)
	p.membership = w.chance(50)
	if p.voters == 1 {
		p.membership = w.chance(30)
	}
	for _, f := range allFaults {
		if (p.voters > 1 || p.membership || f.alone) && w.chance(f.often) {
			p.faults = append(p.faults, f)
		}
	}
	if len(p.faults) == 0 {
		p.faults = []fault{faultNamed("crash")}
	}
	p.limits = w.chance(50)
	p.strict = w.chance(30)
	if p.voters > 1 && w.chance(15) {
		p.besideEtcd()
	}
	if p.voters > 2 && w.chance(25) {
		p.spoilRecords()
	}
	p.applyGap = pick(w, []uint64{20, replica.MaxApplyGap, replica.MaxApplyGap})
	if !p.spoil && w.chance(15) {
		p.limitSpace(4<<10 + w.rng.Int64N(20<<10))
	}
	return p
}

// besideEtcd makes the first member handle proposals as etcd does. The run then uses neither the v2
// API, which cairn refuses in a cluster with etcd members, nor quotas, which etcd does not know.
func (p *plan) besideEtcd() {
	p.etcd = true
	p.treeClients = 0
	p.waiters = 0
	p.mirror = false
	p.limits = false
}

// spoilRecords lets records in databases go wrong. A CORRUPT alarm may stop all writes for a while,
// so the run has no leases, which end in time, and no quotas. Most members have to be right.
func (p *plan) spoilRecords() {
	p.spoil = true
	p.membership = false
	p.leaseClients = 0
	p.limits = false
	p.faults = append(p.faults, fault{"wrong record", 0, false, (*system).spoilRecord})
}

// limitSpace gives the databases a quota, and lets disks become full. The model of the v2 API knows
// no alarms, so the run does not use that API.
func (p *plan) limitSpace(quota int64) {
	p.quota = quota
	p.treeClients, p.waiters = 0, 0
	p.faults = append(p.faults, fault{"full disk", 0, true, (*system).fillDisk})
}

// faultlessPlan returns a plan without faults and without clients, for scenario tests.
func faultlessPlan(voters int) plan {
	return plan{voters: voters, preVote: true, think: 100 * time.Millisecond, keepEntries: 5000,
		segmentSize: 64 << 10, flushEvery: time.Second, applyGap: replica.MaxApplyGap,
		link: quality{minDelay: 100 * time.Microsecond, maxDelay: time.Millisecond}}
}
