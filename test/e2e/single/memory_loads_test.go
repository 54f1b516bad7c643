//go:build e2e && linux

package single

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// loadTable has the most expensive known inputs of each endpoint.
type loadTable struct {
	all  []load
	long []byte
}

func loads() []load {
	t := &loadTable{long: bytes.Repeat([]byte("a"), longSize)}
	t.reads()
	t.writes()
	t.watches()
	t.leases()
	t.locks()
	t.administration()
	t.users()
	t.inspect()
	t.pages()
	return t.all
}

// rpcRows adds the loads of one method: over gRPC, and over JSON if it has a path.
type rpcRows struct {
	table  *loadTable
	method string
	path   string
}

func (t *loadTable) rpc(method, path string) rpcRows { return rpcRows{t, method, path} }

func (r rpcRows) encoded(name string, binary, text func() []byte, o outcome) {
	r.table.all = append(r.table.all, load{r.method, name, "", binary, o})
	if o.always = false; r.path != "" {
		r.table.all = append(r.table.all, load{r.method, name + " JSON", "POST " + r.path, text, o})
	}
	if overWebSocket.MatchString(r.path) {
		r.table.all = append(r.table.all,
			load{r.method, name + " WebSocket", "WEBSOCKET " + r.path, text, o})
	}
}

// All paths share the code for WebSockets. These are the streams, and the calls with the largest
// requests and responses.
var overWebSocket = regexp.MustCompile(
	`/(watch|keepalive|snapshot|observe|search|events|range|put|txn|campaign)$`)

func encodeWith(encode func(proto.Message) ([]byte, error), q proto.Message) func() []byte {
	return func() []byte {
		b, err := encode(q)
		if err != nil {
			panic(err)
		}
		return b
	}
}

func (r rpcRows) add(name string, q proto.Message, o outcome) {
	r.encoded(name, encodeWith(proto.Marshal, q), encodeWith(protojson.Marshal, q), o)
}

func fieldOf(number protowire.Number, b []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), b)
}

// repeated returns a text of about size bytes.
func repeated(begin, unit, end string, size int) func() []byte {
	return func() []byte { return []byte(begin + strings.Repeat(unit, size/len(unit)) + end) }
}

// padded is for requests that only an unknown field can make large.
func (r rpcRows) padded(o outcome) {
	r.encoded("padded", func() []byte { return fieldOf(99, r.table.long) },
		repeated(`{"unknown":"`, "a", `"}`, 4_000_000), o)
}

func prefixRange(prefix string, limit int64) *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte(prefix + "/"), RangeEnd: []byte(prefix + "0"), Limit: limit}
}

func rangeOps(q *pb.RangeRequest, n int) []*pb.RequestOp {
	op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: q}}
	return slices.Repeat([]*pb.RequestOp{op}, n)
}

func (t *loadTable) reads() {
	sorted := prefixRange("small", 0)
	sorted.SortTarget, sorted.SortOrder = pb.RangeRequest_VALUE, pb.RangeRequest_DESCEND
	get := t.rpc(pb.KV_Range_FullMethodName, "/v3/kv/range")
	for _, r := range []rpcRows{get, t.rpc(pb.KV_RangeStream_FullMethodName, "")} {
		r.add("long key", &pb.RangeRequest{Key: t.long}, outcome{})
		r.add("values from the disk", prefixRange("value", 13), outcome{})
		r.add("sorted keys", sorted, outcome{})
	}
	get.add("long keys", prefixRange("key", 0), outcome{})
	get.add("too many values", prefixRange("value", 0), outcome{must: "in pages"})
	txn := t.rpc(pb.KV_Txn_FullMethodName, "/v3/kv/txn")
	txn.add("reads from the disk", &pb.TxnRequest{Success: rangeOps(prefixRange("value", 1), 6)},
		outcome{})
	txn.add("reads too much", &pb.TxnRequest{Success: rangeOps(prefixRange("small", 9000), 128)},
		outcome{must: "in pages"})
	t.rpc(txn.method, "").add("reads keys again",
		&pb.TxnRequest{Success: rangeOps(prefixRange("small", 5000), 128)}, outcome{})
}

func (t *loadTable) writes() {
	put := &pb.PutRequest{Key: []byte("versions"), Value: t.long, PrevKv: true}
	t.rpc(pb.KV_Put_FullMethodName, "/v3/kv/put").add("long value", put, outcome{always: true})
	t.rpc(pb.KV_Put_FullMethodName, "/v3/kv/put").add("without a user", put,
		outcome{anonymous: true, must: "user name is empty"})
	del := t.rpc(pb.KV_DeleteRange_FullMethodName, "/v3/kv/deleterange")
	del.add("long key", &pb.DeleteRangeRequest{Key: t.long}, outcome{})
	del.add("previous values", &pb.DeleteRangeRequest{Key: []byte("value/"),
		RangeEnd: []byte("value/13"), PrevKv: true}, outcome{spoils: true})

	keep := func(n int) (ops []*pb.RequestOp) {
		for i := range n {
			q := &pb.PutRequest{Key: fmt.Appendf(nil, "value/%02d", 39-i), IgnoreValue: true}
			ops = append(ops, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: q}})
		}
		return ops
	}
	txn := t.rpc(pb.KV_Txn_FullMethodName, "/v3/kv/txn")
	lost := func(reads []*pb.RequestOp) *pb.TxnRequest {
		return &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("medium")}}, Success: keep(1),
			Failure: reads}
	}
	txn.add("lost swap", lost(rangeOps(&pb.RangeRequest{Key: []byte("medium")}, 2)),
		outcome{always: true})
	txn.add("long answer", lost(rangeOps(prefixRange("value", 8), 1)), outcome{})
	txn.add("keeps too much", &pb.TxnRequest{Success: keep(40)},
		outcome{must: "split this transaction", always: true})
	t.rpc(txn.method, "").add("keeps values", &pb.TxnRequest{Success: keep(11)},
		outcome{spoils: true})
	nested := &pb.TxnRequest{Compare: slices.Repeat([]*pb.Compare{{Key: []byte("k")}}, 40)}
	for range 2 {
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: nested}}
		nested = &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{op}, 44)}
	}
	txn.add("nested", nested, outcome{})
	for method, q := range map[string]proto.Message{access.RepeatPutMethod: put,
		access.RepeatDeleteMethod: &pb.DeleteRangeRequest{Key: t.long},
		access.RepeatTxnMethod:    nested} {
		t.rpc(method, "").encoded("large", func() []byte {
			id := requestid.ID{Client: 1, Number: uint64(len(method)), Since: 1}
			return id.Append(encodeWith(proto.Marshal, q)())
		}, nil, outcome{may: "not known any more"})
	}
	t.rpc(pb.KV_Compact_FullMethodName, "/v3/kv/compaction").padded(
		outcome{may: "compacted", spoils: true})
}

func (t *loadTable) watches() {
	add := func(name string, q *pb.WatchCreateRequest, o outcome) {
		t.rpc(pb.Watch_Watch_FullMethodName, "/v3/watch").add(name,
			&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}, o)
	}
	past := func(prefix string, rev int64, fragment bool) *pb.WatchCreateRequest {
		r := prefixRange(prefix, 0)
		return &pb.WatchCreateRequest{Key: r.Key, RangeEnd: r.RangeEnd, StartRevision: rev,
			PrevKv: true, Fragment: fragment}
	}
	add("long keys", &pb.WatchCreateRequest{Key: t.long}, outcome{repeat: 3, read: 100})
	add("many", &pb.WatchCreateRequest{Key: t.long[:3000]}, outcome{repeat: 1000, read: 25_000})
	add("filters", &pb.WatchCreateRequest{
		Filters: make([]pb.WatchCreateRequest_FilterType, 400_000)}, outcome{must: "at most"})
	add("long values", past("value", 1, false), outcome{read: 5 * longSize})
	add("small values", past("small", 1, false), outcome{read: 40 * smallKeys})
	add("deletion", past("gone", goneAt, false), outcome{read: goneValues * longSize})
	add("fragments", past("gone", goneAt, true), outcome{read: goneValues * longSize})
}

func (t *loadTable) leases() {
	t.rpc(pb.Lease_LeaseGrant_FullMethodName, "/v3/lease/grant").padded(outcome{})
	t.rpc(pb.Lease_LeaseKeepAlive_FullMethodName, "/v3/lease/keepalive").padded(outcome{read: 1})
	t.rpc(pb.Lease_LeaseTimeToLive_FullMethodName, "/v3/lease/timetolive").add("keys",
		&pb.LeaseTimeToLiveRequest{ID: fullLease, Keys: true}, outcome{})
	t.rpc(pb.Lease_LeaseLeases_FullMethodName, "/v3/lease/leases").add("all",
		&pb.LeaseLeasesRequest{}, outcome{})
	t.rpc(pb.Lease_LeaseRevoke_FullMethodName, "/v3/lease/revoke").add("keys",
		&pb.LeaseRevokeRequest{ID: fullLease}, outcome{may: "lease not found", spoils: true})
}

// etcd does not publish the messages of these services.
func (t *loadTable) locks() {
	add := func(method, path, name string, binary []byte, text string, b []byte, o outcome) {
		t.rpc(method, "/v3/"+path).encoded(name, func() []byte { return binary }, func() []byte {
			return fmt.Appendf(nil, text, base64.StdEncoding.EncodeToString(b))
		}, o)
	}
	lease, busy := []byte{2 << 3, emptyLease}, outcome{may: "too many requests"}
	name := t.long[:longSize/8] // a lock writes its name several times into one txn
	add(access.LockMethod, "lock/lock", "long name", append(fieldOf(1, name), lease...),
		`{"name":%q,"lease":2}`, name, busy)
	add(access.UnlockMethod, "lock/unlock", "long key", fieldOf(1, t.long), `{"key":%q}`, t.long,
		outcome{})
	add(access.CampaignMethod, "election/campaign", "long value",
		append(fieldOf(3, t.long), lease...), `{"value":%q,"lease":2}`, t.long, busy)
	add(access.ProclaimMethod, "election/proclaim", "long value",
		append(fieldOf(1, fieldOf(2, []byte("medium"))), fieldOf(2, t.long)...),
		`{"leader":{"key":"bWVkaXVt"},"value":%q}`, t.long, outcome{must: "not leader"})
	add(access.ResignMethod, "election/resign", "long key", fieldOf(1, fieldOf(2, t.long)),
		`{"leader":{"key":%q}}`, t.long, outcome{must: "too large"})
	name = []byte("value")
	add(access.LeaderMethod, "election/leader", "long value", fieldOf(1, name), `{"name":%q}`,
		name, outcome{})
	add(access.ObserveMethod, "election/observe", "long value", fieldOf(1, name), `{"name":%q}`,
		name, outcome{read: longSize})
}

func (t *loadTable) administration() {
	urls, unknown := []string{"http://127.0.0.1:1/" + string(t.long)}, outcome{must: "not found"}
	const member, maintenance = "/v3/cluster/member/", "/v3/maintenance/"
	t.rpc(pb.Cluster_MemberList_FullMethodName, member+"list").padded(outcome{})
	t.rpc(pb.Cluster_MemberAdd_FullMethodName, member+"add").add("many URLs",
		&pb.MemberAddRequest{PeerURLs: make([]string, 700_000)}, outcome{must: "at most"})
	t.rpc(pb.Cluster_MemberUpdate_FullMethodName, member+"update").add("long URL",
		&pb.MemberUpdateRequest{PeerURLs: urls}, outcome{must: "URLs are invalid"})
	t.rpc(pb.Cluster_MemberRemove_FullMethodName, member+"remove").padded(unknown)
	t.rpc(pb.Cluster_MemberPromote_FullMethodName, member+"promote").padded(unknown)
	t.rpc(pb.Maintenance_Status_FullMethodName, maintenance+"status").padded(outcome{})
	t.rpc(access.ListAlarms, maintenance+"alarm").padded(outcome{})
	t.rpc(pb.Maintenance_Alarm_FullMethodName, maintenance+"alarm").add("disarm",
		&pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, Alarm: pb.AlarmType_NOSPACE},
		outcome{})
	t.rpc(pb.Maintenance_Defragment_FullMethodName, maintenance+"defragment").add("all",
		&pb.DefragmentRequest{}, outcome{spoils: true})
	t.rpc(pb.Maintenance_Hash_FullMethodName, maintenance+"hash").add("all", &pb.HashRequest{},
		outcome{})
	t.rpc(pb.Maintenance_HashKV_FullMethodName, maintenance+"hashkv").add("all",
		&pb.HashKVRequest{}, outcome{})
	t.rpc(pb.Maintenance_Snapshot_FullMethodName, maintenance+"snapshot").add("all",
		&pb.SnapshotRequest{}, outcome{may: "already sends", read: 10 * longSize})
	t.rpc(pb.Maintenance_MoveLeader_FullMethodName, maintenance+"transfer-leadership").padded(
		outcome{must: "bad leader transferee"})
	t.rpc(pb.Maintenance_Downgrade_FullMethodName, maintenance+"downgrade").add("long version",
		&pb.DowngradeRequest{Version: strings.Repeat(".", longSize)}, outcome{must: "version"})
	t.rpc(access.SetLimitMethod, access.LimitsPath+"set").padded(outcome{must: "too long|larger"})
	t.rpc(access.RemoveLimitMethod, access.LimitsPath+"remove").padded(
		outcome{must: "too long|larger"})
	t.rpc(access.ListLimitsMethod, access.LimitsPath+"list").padded(outcome{may: "larger"})
	t.rpc(access.HealMethod, "").padded(outcome{must: "no other member|heal"})
	t.rpc(access.HealthCheckMethod, "").padded(outcome{anonymous: true})
	t.rpc(access.HealthListMethod, "").padded(outcome{anonymous: true})
	t.rpc(access.HealthWatchMethod, "").padded(
		outcome{anonymous: true, read: 1, may: "too many requests"})
}

func (t *loadTable) users() {
	auth := func(method, path string) rpcRows {
		return t.rpc("/etcdserverpb.Auth/"+method, "/v3/auth/"+path)
	}
	// Each change outdates the requests that are under way.
	const outdated = "revision of auth store is old"
	long := string(t.long)
	other, unknown := long[1:], outcome{must: "not found|not granted"}
	auth("AuthStatus", "status").padded(outcome{})
	auth("Authenticate", "authenticate").add("long name",
		&pb.AuthenticateRequest{Name: other, Password: "wrong"},
		outcome{must: "authentication failed|too many", spoils: true})
	auth("AuthEnable", "enable").padded(outcome{})
	auth("UserGet", "user/get").add("long name", &pb.AuthUserGetRequest{Name: long}, outcome{})
	auth("UserList", "user/list").add("long name", &pb.AuthUserListRequest{}, outcome{})
	auth("UserAdd", "user/add").add("long name", &pb.AuthUserAddRequest{Name: long, Password: "p"},
		outcome{must: "already exists"})
	auth("UserDelete", "user/delete").add("long name", &pb.AuthUserDeleteRequest{Name: other},
		unknown)
	auth("UserChangePassword", "user/changepw").add("long name",
		&pb.AuthUserChangePasswordRequest{Name: long, Password: "p"}, outcome{may: outdated})
	auth("UserGrantRole", "user/grant").add("long name",
		&pb.AuthUserGrantRoleRequest{User: long, Role: "wide"}, outcome{may: outdated})
	auth("UserRevokeRole", "user/revoke").add("long name",
		&pb.AuthUserRevokeRoleRequest{Name: long, Role: "none"}, unknown)
	auth("RoleGet", "role/get").add("long key", &pb.AuthRoleGetRequest{Role: "wide"}, outcome{})
	auth("RoleList", "role/list").add("long name", &pb.AuthRoleListRequest{}, outcome{})
	auth("RoleAdd", "role/add").add("long name", &pb.AuthRoleAddRequest{Name: long},
		outcome{must: "already exists"})
	auth("RoleDelete", "role/delete").add("long name", &pb.AuthRoleDeleteRequest{Role: other},
		unknown)
	auth("RoleGrantPermission", "role/grant").add("long key",
		&pb.AuthRoleGrantPermissionRequest{Name: "wide", Perm: &authpb.Permission{Key: t.long}},
		outcome{may: outdated})
	auth("RoleRevokePermission", "role/revoke").add("long key",
		&pb.AuthRoleRevokePermissionRequest{Role: "wide", Key: t.long[1:]}, unknown)
	auth("AuthDisable", "disable").padded(outcome{may: outdated + "|auth token", spoils: true})
}

func (t *loadTable) inspect() {
	add := func(method, name string, q proto.Message, o outcome) {
		t.rpc("/"+inspectpb.Inspect_ServiceDesc.ServiceName+"/"+method,
			access.InspectPath+strings.ToLower(method)).add(name, q, o)
	}
	keys := prefixRange("key", 0)
	for _, method := range []string{"Locks", "Services"} {
		t.rpc("/cairn.inspect.v1.Coordination/"+method, access.InspectPath+strings.ToLower(method)).
			add("leased keys", &inspectpb.GroupsRequest{}, outcome{may: "searches are running"})
	}
	t.rpc(inspectpb.Coordination_Overview_FullMethodName, access.InspectPath+"overview").
		add("all programs", &inspectpb.OverviewRequest{}, outcome{})
	t.rpc(inspectpb.Past_Changes_FullMethodName, access.InspectPath+"changes").add("all values",
		&inspectpb.ChangesRequest{Previous: true}, outcome{})
	t.rpc(inspectpb.Past_Revision_FullMethodName, access.InspectPath+"revision").add("long key",
		&inspectpb.RevisionRequest{Key: t.long}, outcome{must: "knows times only since"})
	add("Cluster", "report", &inspectpb.ClusterRequest{}, outcome{})
	add("Tree", "long keys", &inspectpb.TreeRequest{Prefix: keys.Key}, outcome{})
	add("Tree", "long prefix", &inspectpb.TreeRequest{Prefix: t.long}, outcome{})
	add("Keys", "long keys", &inspectpb.KeysRequest{Key: keys.Key, RangeEnd: keys.RangeEnd,
		Back: true}, outcome{})
	add("Search", "all values", &inspectpb.SearchRequest{Text: "a", Values: true, Limit: 1000},
		outcome{may: "searches are running"})
	add("Search", "large program", &inspectpb.SearchRequest{Regexp: true,
		Text: "(" + strings.Repeat("a?", 495) + "){1000}"},
		outcome{must: "too large|searches are running", always: true})
	add("History", "long values", &inspectpb.HistoryRequest{Key: []byte("versions"), Limit: 100,
		Values: true}, outcome{})
	add("Watchers", "long key", &inspectpb.WatchersRequest{Key: t.long}, outcome{})
	add("Leases", "all", &inspectpb.LeasesRequest{Limit: 500}, outcome{})
	add("Events", "long keys", &inspectpb.EventsRequest{Revision: goneAt + 70,
		Ranges: []*inspectpb.Interval{{Key: keys.Key, RangeEnd: keys.RangeEnd}}},
		outcome{read: longSize})
	add("Events", "long range", &inspectpb.EventsRequest{
		Ranges: []*inspectpb.Interval{{Key: t.long}}}, outcome{read: 1, may: "too many requests"})
	add("Access", "long key", &inspectpb.AccessRequest{Key: t.long, Everybody: true}, outcome{})
	add("Audit", "all", &inspectpb.AuditRequest{Limit: 500}, outcome{})
}

// longForm has a value that takes six times its size as JSON.
var longForm = repeated("value=", "%01", "", 3*longSize)

func (t *loadTable) pages() {
	add := func(route, rest string, body func() []byte, o outcome) {
		name := rest[:min(len(rest), 20)]
		if o.anonymous {
			name += " without a user"
		}
		t.all = append(t.all, load{route, name, strings.Replace(route, "*", "POST", 1) + rest, body,
			o})
	}
	// The member may close the connection of a refused request before it has read the body.
	const closed = "|broken pipe|connection reset"
	numbers := repeated(`{"a":[`, "0,", "0]}", 3_800_000)
	add("* "+access.LimitsPath, "set", numbers,
		outcome{anonymous: true, must: "user name is empty", always: true})
	add("* "+access.LimitsPath, "set", numbers, outcome{must: "at most"})
	add("* "+access.InspectPath, "events", repeated(`{"ranges":[`, "{},", "{}]}", 3_900_000),
		outcome{must: "at most"})
	add("* /v3/", "kv/put", repeated(`{"key":"`, "a", `"}`, 5<<20), outcome{must: "larger than"})
	add("POST "+access.UndoPath, "apply", repeated(`{"keys":[`, `"",`, `""]}`, 3_900_000),
		outcome{must: "too large"})
	add("POST "+access.UndoPath, "preview", func() []byte { return []byte(`{"at":1}`) },
		outcome{may: "other undos|too long"})
	add("POST "+access.RolloutRetryPath, "", repeated(`{"id":"`, "1", `"}`, 3_900_000),
		outcome{must: "too large" + closed})
	add("POST "+access.QueuePath, "retry", repeated(`{"id":"`, "1", `"}`, 3_900_000),
		outcome{must: "too large" + closed})

	none, query := func() []byte { return nil }, "?"+strings.Repeat("exclude=x&", 6000)
	for _, route := range []string{"GET /v2/keys", "HEAD /v2/keys", "GET /v2/members",
		"GET /v2/members/", "GET /v2/auth/users", "GET /v2/auth/roles", "GET /v2/auth/enable",
		"GET /v2/machines", "HEAD /v2/machines", "GET /health", "GET /livez", "GET /readyz",
		"GET /version", "* /metrics", "GET /ui/", "HEAD /ui/", "GET /debug/vars",
		"GET /cairn/report", "GET /cairn/findings", "PEER /members", "PEER /version",
		"PEER /raft/probing"} {
		add(route, query, none, outcome{})
	}
	refused := outcome{must: "^4"}
	for _, route := range []string{"DELETE /v2/members/", "GET /v2/auth/users/",
		"DELETE /v2/auth/users/", "GET /v2/auth/roles/", "DELETE /v2/auth/roles/", "GET /v2/auth/",
		"* /v2/auth/", "DELETE /v2/keys/"} {
		add(route, string(t.long[:60_000]), none, refused)
	}
	for _, route := range []string{"DELETE /v2/keys", "DELETE /v2/members", "PUT /v2/members",
		"PUT /v2/auth/enable", "DELETE /v2/auth/enable", "POST " + access.CertificatePath} {
		add(route, query, none, refused)
	}
	// All callers have one token, and the first of them ends it.
	add("POST "+access.SignOutPath, query, none, outcome{may: "^401"})
	add("GET /livez/", "serializable_read"+query, none, outcome{})
	add("GET /readyz/", "linearizable_read"+query, none, outcome{})
	add("GET /v2/stats/", "store", none, outcome{})
	add("* /debug/", "pprof/goroutine?debug=2", none, outcome{})
	list := func(begin string) func() []byte { return repeated(begin+":[", `"",`, `""]}`, 1e6) }
	add("POST /v2/members", "", list(`{"peerURLs"`), refused)
	add("POST /v2/members/", "", list(`{"peerURLs"`), refused)
	add("PUT /v2/members/", "1", list(`{"peerURLs"`), refused)
	add("PUT /v2/auth/users/", "u", list(`{"user":"u","grant"`), refused)
	add("PUT /v2/auth/roles/", "r",
		repeated(`{"role":"r","grant":{"kv":{"read":[`, `"",`, `""]}}}`, 1e6), refused)
	add("PUT "+access.LogLevelPath, "", repeated(`{"Level":"`, "<", `"}`, 1e6), refused)
	long := func() []byte { return t.long }
	add("GET /kv/", "value/00", none, outcome{})
	add("GET /kv/", "value/?list", none, outcome{})
	add("GET /kv/", "small/?list", none, outcome{})
	add("HEAD /kv/", "value/00", none, outcome{})
	add("PUT /kv/", "value/00", long, outcome{anonymous: true, must: "^401" + closed})
	add("PUT /kv/", "value/00", long, outcome{spoils: true})
	add("DELETE /kv/", string(t.long[:60_000]), none, refused)
	add("GET /v2/keys/", "long", none, outcome{})
	add("GET /v2/keys/", "long?wait=true&waitIndex=1", none, outcome{})
	add("HEAD /v2/keys/", "long", none, outcome{})
	add("PUT /v2/keys", "", longForm, refused)
	add("PUT /v2/keys/", "long", longForm, outcome{anonymous: true, must: "^401" + closed})
	add("PUT /v2/keys/", "long", longForm, outcome{spoils: true})
	add("POST /v2/keys", "", longForm, outcome{spoils: true})
	add("POST /v2/keys/", "queue", longForm, outcome{spoils: true})
}
