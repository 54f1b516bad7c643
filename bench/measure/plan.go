package measure

import "time"

// Plan has the amount of each kind of work.
type Plan struct {
	Rounds int
	Spared int // rounds that slow scenes and rows leave out

	Warm   time.Duration // duration of the work before it is measured
	Run    time.Duration // duration of the measurement
	Settle time.Duration // time for a server to finish background work
	Slow   time.Duration // duration of a row that reads one page at a time
	Rest   time.Duration // after which a new cluster without clients has settled
	Idle   time.Duration // for which a cluster without clients is measured
	Paced  time.Duration // for which a paced load is measured
	Light  time.Duration // of the light load before the memory of the large store is measured
	Steady time.Duration // for which all members of cairn run before the leader goes silent
	Limit  time.Duration // after which one measurement has failed; 0 for none

	JavaWarm  time.Duration // of the work before ZooKeeper is measured
	RivalKeys int           // number of keys in the rows of the rivals

	Clients   int // of rows with many clients
	Conns     int // their connections
	Space     int // number of keys that puts choose from
	Page      int // number of keys in the middle-sized range
	Keys      int // number of keys of the large store
	ValueSize int // bytes of each value of the large store
	Crowd     int // number of leases, and of watchers, on a busy server
	Nodes     int // of Kubernetes; also the number of objects of each resource
	Batch     int // number of puts in a transaction
	Touched   int // number of puts between two restarts
	Settings  int // of the smaller file for apply; the larger one has ten times as many
	Tasks     int // of the shorter queue; the longer one has ten times as many
	Files     int // of a usual application; also its instances
	Fleet     int // instances of the larger rollout; the smaller one has a tenth

	Instances  int // of one paced registry; the others have from 0.15 to 2.5 times as many
	PacedNodes int // of the largest paced Kubernetes; the others have a twentieth, and 3/4
	Resources  int // of each

	ChurnKeys   int // of the larger store with routine compactions; the smaller one has a tenth
	HotKeys     int // that change many times between two of them
	Compactions int // whose mean counts
	Flushes     int // that an aged member has made

	Watchers   int // of one key
	WatchConns int // their connections
	Events     int // changes of that key
	OwnKeys    int // watchers with a key each
	OwnEvents  int // changes of all their keys
	Writers    int // clients that write in rows with watchers

	V2Conns []int // numbers of connections of v2 clients
	Polls   int   // v2 clients that watch a directory
	Polled  int   // changes of that directory

	ArchiveRate    int // puts a second while the delay of the archive is measured
	ArchivePuts    int // in a log that is replayed
	ArchiveObjects int // log objects that are read from a distant store

	SkipPlain    bool          // rows with TLS or users do not measure the work without them
	Compressible bool          // 31/32 of each loaded value are zeros
	RoundTrip    time.Duration // added between members

	Etcdutl string // etcd's tool for backups

	secure      bool // a new cluster has TLS
	clientCerts bool // and its clients need a certificate
}

func (p *Plan) rounds(slow bool) int {
	if slow {
		return max(1, p.Rounds-p.Spared)
	}
	return p.Rounds
}

// Full is the plan for which the targets are set.
func Full() Plan {
	return Plan{
		Rounds: 3, Steady: 6 * time.Second, Light: time.Minute,
		Warm: 1500 * time.Millisecond, Run: 5 * time.Second, Settle: 3 * time.Second,
		Slow: 2 * time.Second, Idle: 60 * time.Second, JavaWarm: time.Minute, RivalKeys: 1000,
		Clients: 1000, Conns: 100, Space: 100_000, Page: 10_000, Keys: 1_000_000, Batch: 100,
		Touched: 10_000, ValueSize: valueSize, Crowd: 1_000_000, Nodes: 5000, Settings: 4000,
		Tasks: 3000, Files: 200, Fleet: 500, Rest: 15 * time.Second,
		Paced: 30 * time.Second, Instances: 2000, PacedNodes: 2000, Resources: 150,
		ChurnKeys: 200_000, HotKeys: 500, Compactions: 24, Flushes: flushesADay,
		Watchers: 1000, WatchConns: 10, Events: 2000, OwnKeys: 10_000, OwnEvents: 100_000,
		Writers: 50,
		V2Conns: []int{1, 64, 256}, Polls: 1000, Polled: 1000,
		ArchiveRate: 20_000, ArchivePuts: 500_000, ArchiveObjects: 86_400,
	}
}

// Published is the plan of docs/performance.md. Its rows take about an hour on two cores.
func Published() Plan {
	p := Full()
	p.Warm, p.Run = 500*time.Millisecond, 1500*time.Millisecond
	p.Settle, p.Slow = time.Second, 500*time.Millisecond
	p.Keys, p.Events = 100_000, 250
	p.Spared, p.Paced = 1, 10*time.Second
	p.Fleet = 100 // the rows of more instances take minutes
	p.Idle, p.JavaWarm = 4*time.Second, 20*time.Second
	p.Limit, p.SkipPlain = p.Light+time.Minute, true
	return p
}

// Quick is the plan for a first impression: the same work on a fifth of the keys, once.
func Quick() Plan {
	p := Full()
	p.Rounds, p.Light = 1, 5*time.Second
	p.Warm, p.Run, p.Settle, p.Slow = 500*time.Millisecond, 2*time.Second, time.Second, time.Second
	p.Idle, p.JavaWarm = 4*time.Second, 20*time.Second
	p.Keys, p.Crowd, p.Paced = 200_000, 200_000, 10*time.Second
	p.Events, p.OwnEvents, p.Polled = 1000, 50_000, 200
	p.ArchivePuts, p.ArchiveObjects = 100_000, 1000
	p.Fleet = 100
	return p
}

// Tiny is the plan for tests, which ignore the results.
func Tiny() Plan {
	return Plan{
		Rounds: 1,
		Warm:   20 * time.Millisecond, Run: 100 * time.Millisecond, Settle: 50 * time.Millisecond,
		Slow: 20 * time.Millisecond, Light: 100 * time.Millisecond,
		Idle: 100 * time.Millisecond, JavaWarm: time.Millisecond, RivalKeys: 20,
		Clients: 20, Conns: 4, Space: 100, Page: 500, Keys: 2000, Batch: 100, Touched: 200,
		ValueSize: valueSize, Crowd: 400, Nodes: 20, Settings: 40, Tasks: 20, Fleet: 10,
		Files: 10, Rest: 50 * time.Millisecond,
		Paced: 600 * time.Millisecond, Instances: 40, PacedNodes: 60, Resources: 8,
		ChurnKeys: 500, HotKeys: 10, Compactions: 2, Flushes: 50,
		Watchers: 20, WatchConns: 4, Events: 50, OwnKeys: 40, OwnEvents: 400, Writers: 5,
		V2Conns: []int{1, 4}, Polls: 20, Polled: 20,
		ArchiveRate: 500, ArchivePuts: 500, ArchiveObjects: 20,
	}
}
