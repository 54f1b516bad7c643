package methods

// services has the methods of each service. The rows name no fields, so that a row with a missing
// column does not compile.
var services = map[string][]Method{
	"etcdserverpb.KV": {
		// The handler refuses a linearizable read where a put would be refused.
		{"Range", Keys, Reads, LogRead, Unary, Read, OneStep, Voter | Learner | OldData},
		{"RangeStream", Keys, Reads, LogRead, Parts, Read, Resets, Voter | OldData},
		{"Put", Keys, Writes, LogWrite, Unary, Change, OneStep, Voter},
		{"DeleteRange", Keys, Writes, LogWrite, Unary, Change, OneStep, Voter},
		{"Txn", Keys, Operations, LogWrite, Unary, Change, OneStep, Voter},
		{"Compact", V3Administrator, Unlimited, LogWrite, Unary, Change, OneStep, Voter},
	},
	"cairn.Repeat": {
		{"Put", Keys, Writes, LogWrite, Unary, Change, OneStep, Voter},
		{"DeleteRange", Keys, Writes, LogWrite, Unary, Change, OneStep, Voter},
		{"Txn", Keys, Operations, LogWrite, Unary, Change, OneStep, Voter},
	},
	"etcdserverpb.Watch": {
		{"Watch", Keys, Unlimited, LogRead, Duplex, ReadOnce, Moves, Voter},
	},
	"etcdserverpb.Lease": {
		// As in etcd's client: a second grant leaves at worst a lease that expires by itself.
		{"LeaseGrant", AnyUser, Writes, LogWrite, Unary, Repeatable, OneStep, Voter},
		{"LeaseRevoke", Keys, Unlimited, LogWrite, Unary, Repeatable, OneStep, Voter},
		{"LeaseKeepAlive", Keys, Unlimited, LogWrite, Duplex, Change, Moves, Voter},
		{"LeaseTimeToLive", AnyUser, Unlimited, LogRead, Listing, Read, OneStep, Voter},
		{"LeaseLeases", Keys, Unlimited, LogRead, Listing, Read, OneStep, Voter},
	},
	"v3lockpb.Lock": {
		{"Lock", Keys, Writes, LogWrite, Waits, Change, Upfront, Voter},
		{"Unlock", Keys, Writes, LogWrite, Unary, Change, Upfront, Voter},
	},
	"v3electionpb.Election": {
		{"Campaign", Keys, Writes, LogWrite, Waits, Change, Upfront, Voter},
		{"Proclaim", Keys, Writes, LogWrite, Unary, Change, Upfront, Voter},
		{"Leader", Keys, Reads, LogRead, Listing, ReadOnce, Upfront, Voter},
		{"Observe", Keys, Reads, LogRead, Feed, ReadOnce, Stays, Voter},
		{"Resign", Keys, Writes, LogWrite, Unary, Change, Upfront, Voter},
	},
	"etcdserverpb.Cluster": {
		{"MemberList", AnyUser, Unlimited, LogRead, Unary, Read, OneStep, anyVoter},
		{"MemberAdd", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
		{"MemberRemove", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
		{"MemberUpdate", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
		{"MemberPromote", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
	},
	"etcdserverpb.Maintenance": {
		{"Status", AnyUser, Unlimited, LogRead, Unary, Read, Stays, anyMember},
		// This row has the permission and the class of Alarm with the action GET.
		{"Alarm GET", AnyUser, Unlimited, LogRead, Unary, Read, Stays, anyVoter},
		{"Alarm", Administrator, Unlimited, LogAdmin, Unary, Repeatable, Stays, anyVoter},
		{"Defragment", V3Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
		{"Hash", Administrator, Unlimited, LogRead, Unary, Read, Stays, anyVoter},
		{"HashKV", V3Administrator, Unlimited, LogRead, Unary, Read, Stays, anyVoter},
		{"Snapshot", Administrator, Unlimited, LogAdmin, Stream, Repeatable, Stays,
			Voter | Learner},
		{"MoveLeader", Administrator, Unlimited, LogAdmin, Unary, Repeatable, Stays, anyVoter},
		{"Downgrade", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
	},
	"etcdserverpb.Auth": {
		{"AuthStatus", Anyone, Unlimited, LogRead, Unary, Read, OneStep, Voter},
		// An administrator has to log in at a corrupt member to heal it.
		{"Authenticate", Anyone, Unlimited, LogAdmin, Unary, ReadOnce, OneStep, anyVoter},
		{"AuthEnable", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"AuthDisable", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"UserGet", Owner, Unlimited, LogRead, Listing, Read, OneStep, Voter},
		{"UserList", Administrator, Unlimited, LogRead, Listing, Read, OneStep, Voter},
		{"UserAdd", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"UserDelete", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"UserChangePassword", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"UserGrantRole", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"UserRevokeRole", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"RoleGet", Owner, Unlimited, LogRead, Listing, Read, OneStep, Voter},
		{"RoleList", Administrator, Unlimited, LogRead, Listing, Read, OneStep, Voter},
		{"RoleAdd", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"RoleDelete", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"RoleGrantPermission", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
		{"RoleRevokePermission", Administrator, Unlimited, LogAdmin, Unary, Change, OneStep, Voter},
	},
	"cairn.Limits": {
		{"Set", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
		{"Remove", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
		{"List", Administrator, Unlimited, LogRead, Listing, Read, Stays, anyVoter},
	},
	"cairn.Repair": {
		{"Heal", Administrator, Unlimited, LogAdmin, Unary, Change, Stays, anyVoter},
	},
	"cairn.inspect.v1.Inspect": {
		// It is no listing, because its callers share one report.
		{"Cluster", AnyUser, Unlimited, Unlogged, Unary, ReadOnce, Stays, anyVoter},
		{"Tree", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Keys", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Search", Keys, Reads, LogRead, Stream, ReadOnce, Stays, Voter},
		{"History", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Watchers", Keys, Unlimited, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Leases", AnyUser, Unlimited, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Events", Keys, Unlimited, LogRead, Stream, ReadOnce, Stays, Voter},
		{"Access", Owner, Unlimited, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Audit", Administrator, Unlimited, LogRead, Listing, ReadOnce, Stays, Voter},
	},
	"cairn.inspect.v1.Coordination": {
		{"Locks", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Services", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Overview", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
	},
	"cairn.inspect.v1.Past": {
		{"Changes", Keys, Reads, LogRead, Listing, ReadOnce, Stays, Voter},
		{"Revision", Keys, Reads, LogRead, Unary, ReadOnce, Stays, Voter},
	},
	"grpc.health.v1.Health": {
		{"Check", Anyone, Unlimited, LogRead, Unary, ReadOnce, Stays, Voter | Starting},
		{"List", Anyone, Unlimited, LogRead, Unary, ReadOnce, Stays, Voter | Starting},
		{"Watch", Anyone, Unlimited, LogRead, Feed, ReadOnce, Stays, Voter | Starting},
	},
}
