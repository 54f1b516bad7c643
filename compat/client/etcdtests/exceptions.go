package main

// leftOut has the tests that need the insides of etcd's server, or that run nowhere.
var leftOut = map[string]string{
	"TestMaintenanceSnapshotFromServerClient":         "It calls the server without a connection",
	"TestMaintenanceSnapshotErrorInflight":            "It writes into etcd's database file",
	"TestMaintenanceSnapshotWithVersionErrorInflight": "It writes into etcd's database file",
	"TestV3NoEventsLostOnCompact":                     "It needs a failpoint of etcd",
	"TestV3WatchRestoreSnapshotUnsync":                "It waits for lines of etcd's log",
	"TestDetectTxnOrderViolation": "It needs a member that answers a transaction before its " +
		"first quorum. Only etcd's framework has one: the program etcd fails, too",
	"TestLeaseKeepAliveHandleFailure": "It always skips itself",
	"TestTxnReadRetry":                "It always skips itself",
}

// leftOutHelpers are the functions that only those tests call.
var leftOutHelpers = []string{
	"testMaintenanceSnapshotErrorInflight", "MustFetchNotEmptyMetric", "expectMemberLog",
}

// difference says why a test fails. The test still runs, and must fail in this way.
type difference struct {
	failure   string // a part of the test's output
	orFailure string // the failure if a race ends the other way, or ""
	reason    string
	isRace    bool // the test can pass by chance
}

// historyInPages is the difference of the tests that expect 10 MiB of events in one response.
var historyInPages = difference{
	failure: "events with watch fragmentation",
	reason:  "A member sends a large history in several responses, to bound its memory",
}

// firstWrite is the difference of the tests whose only write goes into a black hole.
var firstWrite = difference{
	failure: "use of closed network connection",
	reason: "The client leaves a silent endpoint before the deadline. It cannot repeat the first " +
		"write of a new cluster, so it returns Unavailable, and not a timeout",
	isRace: true,
}

var differences = map[string]difference{
	// These are differences of the server. docs/spec/differences.md has them, too.
	"TestDropReadUnderNetworkPartition": {
		failure: "expected etcdserver: leader changed, got <nil>",
		reason:  "The read succeeds, because the member asks the next leader",
	},
	"TestKVPutError": {
		failure: "expected etcdserver: mvcc: database space exceeded, got <nil>",
		reason:  "A member refuses writes when it is full, and not the write that makes it full",
	},
	"TestWatchWithRequireLeader": {
		failure: `expected at least 2, got "1"`,
		reason:  "A member without a quorum does not count the stream that it sends to other members",
	},
	"TestWatchFragmentDisable":              historyInPages,
	"TestWatchFragmentDisableWithGRPCLimit": historyInPages,
	"TestWatchFragmentEnable":               historyInPages,
	"TestWatchFragmentEnableWithGRPCLimit":  historyInPages,

	// These tests count on a pause of etcd.
	"TestLeaseKeepAliveNotFound": {
		failure: "expected closed keepalive",
		reason:  "The client renews a lease at once, and etcd's up to 500 ms later, after the revoke",
		isRace:  true,
	},
	"TestWatchResumeAfterDisconnect": {
		failure:   "drop not fast enough",
		orFailure: "expected two events on watch",
		reason: "A member sends the history at once, and etcd up to 100 ms later, after the drop. " +
			"If the drop is first, the client gives each missed revision its own response",
		isRace: true,
	},

	// These are differences of the client.
	"TestBalancerUnderBlackholeNoKeepAliveDelete": firstWrite,
	"TestBalancerUnderBlackholeNoKeepAlivePut":    firstWrite,
	"TestBalancerUnderBlackholeNoKeepAliveTxn":    firstWrite,
	"TestWatchErrConnClosed": {
		failure: "client.(*servers).run",
		reason:  "It never closes the client, whose goroutine for the health of endpoints then stays",
	},

	// This is a difference of the framework.
	"TestBalancerUnderBlackholeKeepAliveWatch": {
		failure: "took too long to receive watch events",
		reason: "gRPC pings at most every 10 s. etcd's client fails here, too: " +
			"only etcd's own black hole lets the event through",
	},
}
