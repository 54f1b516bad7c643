//go:build e2e

package listeners

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/admin"
)

// rule says what a caller without a permission may get from a route. No rule lets a marker out, and
// none allows a change.
type rule int

const (
	// refuses: each such caller gets an error.
	refuses rule = iota
	// guardsV3: the route has only what belongs to v3, so it is open while v3 has no users.
	guardsV3
	// noData: the route may answer, because it has no data of users.
	noData
	// forMembers: the route is etcd's, or like one of those. It refuses with 401, because
	// an etcd stops for good at 403. While a member is an etcd, it is open: see compat/mixed.
	forMembers
	// beforeProof is noData at the peer port. A joiner needs it before it can prove anything.
	beforeProof
)

// request is the same message in both encodings.
type request struct {
	wire []byte
	json string
}

func message(m proto.Message) request {
	return request{must(proto.Marshal(m)), string(must(protojson.Marshal(m)))}
}

// field is a message of a lock or an election with only its first field. etcd has no such types.
func field(name string, value request) request {
	tag := protowire.AppendTag(nil, 1, protowire.BytesType)
	return request{protowire.AppendBytes(tag, value.wire), fmt.Sprintf(`{%q:%s}`, name, value.json)}
}

func text(s string) request {
	return request{[]byte(s), strconv.Quote(base64.StdEncoding.EncodeToString([]byte(s)))}
}

// method is a row for gRPC, and for the routes of the JSON gateway that call it.
type method struct {
	name     string
	paths    string // with spaces between them
	rule     rule
	request  request
	showRoot bool // root gets a marker with this request, so the request is a real attempt
}

func (c *cluster) methods() []method {
	zero := []byte{0}
	all := &pb.RangeRequest{Key: zero, RangeEnd: zero}
	put := message(&pb.PutRequest{Key: []byte(v3Key), Value: []byte("changed"), PrevKv: true})
	remove := message(&pb.DeleteRangeRequest{Key: zero, RangeEnd: zero, PrevKv: true})
	txn := message(&pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestRange{RequestRange: all}}}})
	watch := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: zero, RangeEnd: zero, StartRevision: 2}}}
	name := field("name", text(mirror+"/secret"))
	leader := field("leader", name)
	limit := message(must(structpb.NewStruct(map[string]any{"kind": "user", "name": "ZXZl"})))
	newLimit := message(must(structpb.NewStruct(map[string]any{"kind": "prefix", "maxKeys": 1})))
	none := request{json: "{}"}
	const (
		kv, lease  = "/etcdserverpb.KV/", "/etcdserverpb.Lease/"
		members    = "/etcdserverpb.Cluster/"
		maintain   = "/etcdserverpb.Maintenance/"
		auth       = "/etcdserverpb.Auth/"
		election   = "/v3electionpb.Election/"
		inspect    = "/cairn.inspect.v1."
		inspectURL = "/cairn/v1/inspect/"
	)
	return []method{
		{kv + "Range", "/v3/kv/range", refuses, message(all), true},
		{kv + "RangeStream", "", refuses, message(all), true},
		{kv + "Put", "/v3/kv/put", guardsV3, put, false},
		{kv + "DeleteRange", "/v3/kv/deleterange", refuses, remove, false},
		{kv + "Txn", "/v3/kv/txn", refuses, txn, true},
		{kv + "Compact", "/v3/kv/compaction", guardsV3,
			message(&pb.CompactionRequest{Revision: 2}), false},
		{"/cairn.Repeat/Put", "", guardsV3, put, false},
		{"/cairn.Repeat/DeleteRange", "", refuses, remove, false},
		{"/cairn.Repeat/Txn", "", refuses, txn, true},
		// A watch refuses inside of a response.
		{watchMethod, watchPath, noData, message(watch), true},

		// As in etcd, each user may grant a lease, and ask for the time of any lease.
		{lease + "LeaseGrant", "/v3/lease/grant", noData,
			message(&pb.LeaseGrantRequest{TTL: 3600}), false},
		{lease + "LeaseTimeToLive", "/v3/lease/timetolive /v3/kv/lease/timetolive", guardsV3,
			message(&pb.LeaseTimeToLiveRequest{ID: c.lease, Keys: true}), true},
		{lease + "LeaseKeepAlive", "/v3/lease/keepalive", guardsV3,
			message(&pb.LeaseKeepAliveRequest{ID: c.lease}), false},
		{lease + "LeaseLeases", "/v3/lease/leases /v3/kv/lease/leases", guardsV3, none, false},
		{lease + "LeaseRevoke", "/v3/lease/revoke /v3/kv/lease/revoke", guardsV3,
			message(&pb.LeaseRevokeRequest{ID: c.lease}), false},

		{"/v3lockpb.Lock/Lock", "/v3/lock/lock", refuses, name, false},
		{"/v3lockpb.Lock/Unlock", "/v3/lock/unlock", guardsV3, field("key", text(v3Key)), false},
		{election + "Campaign", "/v3/election/campaign", refuses, name, false},
		{election + "Proclaim", "/v3/election/proclaim", refuses, leader, false},
		{election + "Leader", "/v3/election/leader", refuses, name, true},
		{election + "Observe", "/v3/election/observe", refuses, name, true},
		{election + "Resign", "/v3/election/resign", guardsV3, leader, false},

		{members + "MemberList", "/v3/cluster/member/list", noData, none, false},
		{members + "MemberAdd", "/v3/cluster/member/add", refuses,
			message(&pb.MemberAddRequest{PeerURLs: []string{c.nowhere}, IsLearner: true}), false},
		{members + "MemberUpdate", "/v3/cluster/member/update", refuses,
			message(&pb.MemberUpdateRequest{ID: c.follower, PeerURLs: []string{c.nowhere}}), false},
		{members + "MemberPromote", "/v3/cluster/member/promote", refuses,
			message(&pb.MemberPromoteRequest{ID: c.learner}), false},
		{members + "MemberRemove", "/v3/cluster/member/remove", refuses,
			message(&pb.MemberRemoveRequest{ID: c.follower}), false},

		{maintain + "Status", "/v3/maintenance/status", noData, none, false},
		{maintain + "Alarm GET", "", noData, none, false},
		{maintain + "Alarm", "/v3/maintenance/alarm", refuses, message(&pb.AlarmRequest{
			Action: pb.AlarmRequest_ACTIVATE, MemberID: c.follower, Alarm: pb.AlarmType_NOSPACE}),
			false},
		{maintain + "Defragment", "/v3/maintenance/defragment", guardsV3, none, false},
		{maintain + "Hash", "/v3/maintenance/hash", refuses, none, false},
		{maintain + "HashKV", "/v3/maintenance/hashkv", guardsV3, none, false},
		{maintain + "Snapshot", "/v3/maintenance/snapshot", refuses, none, true},
		{maintain + "MoveLeader", "/v3/maintenance/transfer-leadership", refuses,
			message(&pb.MoveLeaderRequest{TargetID: c.follower}), false},
		{maintain + "Downgrade", "/v3/maintenance/downgrade", refuses,
			message(&pb.DowngradeRequest{Version: "3.6"}), false},

		{auth + "AuthStatus", "/v3/auth/status", noData, none, false},
		{auth + "Authenticate", "/v3/auth/authenticate", refuses,
			message(&pb.AuthenticateRequest{Name: "root"}), false},
		{auth + "UserGet", "/v3/auth/user/get", guardsV3,
			message(&pb.AuthUserGetRequest{Name: "root"}), false},
		{auth + "UserList", "/v3/auth/user/list", refuses, none, false},
		{auth + "UserAdd", "/v3/auth/user/add", refuses,
			message(&pb.AuthUserAddRequest{Name: "new", Password: "new"}), false},
		{auth + "UserChangePassword", "/v3/auth/user/changepw", refuses,
			message(&pb.AuthUserChangePasswordRequest{Name: "root", Password: "new"}), false},
		{auth + "UserGrantRole", "/v3/auth/user/grant", refuses,
			message(&pb.AuthUserGrantRoleRequest{User: "eve", Role: "root"}), false},
		{auth + "UserRevokeRole", "/v3/auth/user/revoke", refuses,
			message(&pb.AuthUserRevokeRoleRequest{Name: "ann", Role: "app"}), false},
		{auth + "UserDelete", "/v3/auth/user/delete", refuses,
			message(&pb.AuthUserDeleteRequest{Name: "ann"}), false},
		{auth + "RoleGet", "/v3/auth/role/get", guardsV3,
			message(&pb.AuthRoleGetRequest{Role: "app"}), true},
		{auth + "RoleList", "/v3/auth/role/list", refuses, none, false},
		{auth + "RoleAdd", "/v3/auth/role/add", refuses,
			message(&pb.AuthRoleAddRequest{Name: "new"}), false},
		{auth + "RoleGrantPermission", "/v3/auth/role/grant", refuses,
			message(&pb.AuthRoleGrantPermissionRequest{Name: "app",
				Perm: &authpb.Permission{Key: zero, RangeEnd: zero}}), false},
		{auth + "RoleRevokePermission", "/v3/auth/role/revoke", refuses,
			message(&pb.AuthRoleRevokePermissionRequest{Role: "app", Key: []byte(v3Key)}), false},
		{auth + "RoleDelete", "/v3/auth/role/delete", refuses,
			message(&pb.AuthRoleDeleteRequest{Role: "app"}), false},
		{auth + "AuthDisable", "/v3/auth/disable", refuses, none, false},
		{auth + "AuthEnable", "/v3/auth/enable", refuses, none, false},

		{"/cairn.Limits/Set", "/cairn/v1/limits/set", refuses, newLimit, false},
		{"/cairn.Limits/Remove", "/cairn/v1/limits/remove", refuses, limit, false},
		{"/cairn.Limits/List", "/cairn/v1/limits/list", refuses, none, false},
		{"/cairn.Repair/Heal", "", refuses, none, false},

		{inspect + "Inspect/Cluster", inspectURL + "cluster", noData, none, false},
		{inspect + "Inspect/Tree", inspectURL + "tree", refuses,
			message(&inspectpb.TreeRequest{Prefix: []byte(mirror + "/secret/")}), true},
		{inspect + "Inspect/Keys", inspectURL + "keys", guardsV3, none, true},
		{inspect + "Inspect/Search", inspectURL + "search", guardsV3,
			message(&inspectpb.SearchRequest{Text: "e", Values: true}), true},
		{inspect + "Inspect/History", inspectURL + "history", refuses,
			message(&inspectpb.HistoryRequest{Key: []byte(mirror + v2Key)}), false},
		{inspect + "Inspect/Watchers", inspectURL + "watchers", guardsV3, none, true},
		{inspect + "Inspect/Leases", inspectURL + "leases", noData, none, true},
		{inspect + "Inspect/Events", inspectURL + "events", guardsV3, message(
			&inspectpb.EventsRequest{Ranges: []*inspectpb.Interval{{}}, Revision: 2}), false},
		{inspect + "Inspect/Access", inspectURL + "access", guardsV3,
			message(&inspectpb.AccessRequest{User: "ann", Key: []byte("k")}), false},
		{inspect + "Inspect/Audit", inspectURL + "audit", refuses, none, true},
		{inspect + "Coordination/Locks", inspectURL + "locks", guardsV3, none, false},
		{inspect + "Coordination/Services", inspectURL + "services", guardsV3, none, false},
		{inspect + "Coordination/Overview", inspectURL + "overview", guardsV3, none, false},
		{inspect + "Past/Changes", inspectURL + "changes", guardsV3,
			message(&inspectpb.ChangesRequest{From: 2}), true},
		{inspect + "Past/Revision", inspectURL + "revision", guardsV3, none, false},

		{"/grpc.health.v1.Health/Check", "", noData, none, false},
		{"/grpc.health.v1.Health/List", "", noData, none, false},
		{"/grpc.health.v1.Health/Watch", "", noData, none, false},
	}
}

// page is a row for HTTP. The router knows it as "METHOD ROUTE", or as "ROUTE".
type page struct {
	route  string
	method string
	below  string // completes the route to a URL
	rule   rule
	body   string
}

const get, head, post = http.MethodGet, http.MethodHead, http.MethodPost

// clientPages are those of the client port and of the metrics port, besides the JSON gateway.
func (c *cluster) clientPages() []page {
	const put, remove = http.MethodPut, http.MethodDelete
	member := fmt.Sprintf(`{"peerURLs":[%q]}`, c.nowhere)
	id := strconv.FormatUint(c.follower, 16)
	undo := `{"prefix":` + text(mirror+"/").json + `,"at":2,"seen":2}`
	queue := `{"queue":` + text("mails").json + `}`
	service := `{"service":` + text("web").json + `}`
	task := `{"queue":` + text(mirror+"/secret").json + `,"id":"1799155200000000000"}`
	all := []page{
		{"/v2/keys", get, "?recursive=true", refuses, ""},
		{"/v2/keys", head, "", refuses, ""},
		{"/v2/keys", put, "?dir=true", refuses, ""},
		{"/v2/keys", post, "?value=new", refuses, ""},
		{"/v2/keys", remove, "?recursive=true", refuses, ""},
		{"/v2/keys/", get, "secret?recursive=true", refuses, ""},
		{"/v2/keys/", get, "secret?recursive=true&wait=true&waitIndex=1", refuses, ""},
		{"/v2/keys/", head, "secret", refuses, ""},
		{"/v2/keys/", put, v2Key[1:] + "?value=new", refuses, ""},
		{"/v2/keys/", post, "secret?value=new", refuses, ""},
		{"/v2/keys/", remove, "secret?recursive=true", refuses, ""},
		{"/v2/members", get, "", noData, ""},
		{"/v2/members/", get, "leader", noData, ""},
		{"/v2/auth/users", get, "", refuses, ""},
		{"/v2/auth/users/", get, "root", refuses, ""},
		{"/v2/auth/users/", put, "eve", refuses, `{"user":"eve","grant":["root"]}`},
		{"/v2/auth/users/", remove, "eve", refuses, ""},
		{"/v2/auth/roles", get, "", refuses, ""},
		{"/v2/auth/roles/", get, "guest", refuses, ""},
		{"/v2/auth/roles/", put, "new", refuses, `{"role":"new"}`},
		{"/v2/auth/roles/", remove, "guest", refuses, ""},
		{"/v2/auth/enable", get, "", guardsV3, ""},
		{"/v2/auth/enable", put, "", refuses, ""},
		{"/v2/auth/enable", remove, "", refuses, ""},
		{"/v2/auth/", get, "none", refuses, ""},
		{"/v2/machines", get, "", noData, ""},
		{"/v2/machines", head, "", noData, ""},
		{"/kv/", get, url.PathEscape(mirror + v2Key), refuses, ""},
		{"/kv/", get, url.PathEscape(mirror+v2Key) + "?wait", refuses, ""},
		{"/kv/", get, "?list", refuses, ""},
		{"/kv/", get, "?list&wait", refuses, ""},
		{"/kv/", head, url.PathEscape(mirror + v2Key), refuses, ""},
		{"/kv/", put, url.PathEscape(v3Key) + "?ttl=1h", guardsV3, "changed"},
		{"/kv/", remove, url.PathEscape(v3Key), guardsV3, ""},
		{"/config/local/log", put, "", refuses, `{"Level":"ERROR"}`},
		{"/health", get, "", noData, ""},
		{"/livez", get, "?verbose", noData, ""},
		{"/livez/", get, "serializable_read", noData, ""},
		{"/readyz", get, "?verbose", noData, ""},
		{"/readyz/", get, "linearizable_read", noData, ""},
		{"/version", get, "", noData, ""},
		{"/metrics", get, "", noData, ""},
		{"/ui/", get, "", noData, ""},
		{"/ui/", head, "", noData, ""},
		{"/ui/undo/runs", post, "", refuses, undo},
		{"/ui/undo/preview", post, "", refuses, undo},
		{"/ui/undo/apply", post, "", refuses, undo},
		{"/ui/undo/decode", post, "", noData, undo},
		{"/ui/queue/pause", post, "", guardsV3, queue},
		{"/ui/queue/resume", post, "", guardsV3, queue},
		{"/ui/queue/retry", post, "", refuses, task},
		{"/ui/queue/count", post, "", refuses, task},
		{"/ui/queue/remove", post, "", refuses, task},
		{"/ui/rollout/retry", post, "", guardsV3, service},
		{"/debug/vars", get, "", guardsV3, ""},
		{"/cairn/v1/session/certificate", post, "", refuses, ""},
		{"/cairn/v1/session/end", post, "", refuses, ""},
		{"/cairn/report", get, "", noData, ""},
		{"/cairn/findings", get, "", noData, ""},
	}
	for route, below := range map[string]string{"/v2/members": "", "/v2/members/": id} {
		for _, method := range []string{post, put, remove} {
			all = append(all, page{route, method, below, refuses, member})
		}
	}
	for _, name := range []string{"self", "leader", "store"} {
		all = append(all, page{"/v2/stats/", get, name, noData, ""})
	}
	for _, name := range []string{"requests", "events", "pprof/cmdline", "pprof/goroutine?debug=2"} {
		all = append(all, page{"/debug/", get, name, guardsV3, ""})
	}
	return all
}

// proxyPages are what a proxy has besides the rows of a member. It gets all of those, too.
var proxyPages = []page{
	{"/", get, "", noData, ""},
	{"/v3/", get, "", noData, ""},
	{"/health", get, "", noData, ""},
	{"/metrics", get, "", noData, ""},
	{"/proxy/health", get, "", noData, ""},
	{"/proxy/metrics", get, "", noData, ""},
	{"/v2/config/local/proxy", get, "", noData, ""},
	{"/debug/pprof/", get, "goroutine?debug=2", noData, ""},
}

// joinerPages are what a process without a cluster has besides the rows of a member.
var joinerPages = []page{{admin.FoundPath, http.MethodPut, "?" + admin.FoundAnew, refuses, ""}}

// peerPages are those of the peer port.
func (c *cluster) peerPages() []page {
	lease := message(&pb.LeaseKeepAliveRequest{ID: c.lease})
	keys := field("", message(&pb.LeaseTimeToLiveRequest{ID: c.lease, Keys: true}))
	everything := `{"readable":[{}],"limit":100,"more":100,"separator":"Lw=="}`
	join := fmt.Sprintf(`{"cluster":%d,"id":7,"name":"stranger","peerURLs":[%q],"size":3}`, c.id,
		c.nowhere)
	return []page{
		{"/raft", post, "", forMembers, ""},
		{"/raft/stream/", get, "message/" + strconv.FormatUint(c.follower, 16), forMembers, ""},
		{"/raft/snapshot", post, "", forMembers, ""},
		{"/raft/transfer", post, "", forMembers, ""},
		{"/raft/piece", post, "", forMembers, ""},
		{"/members/hashkv", get, "", forMembers, "{}"},
		{"/leases", post, "", forMembers, string(lease.wire)},
		{"/leases/internal", post, "", forMembers, string(keys.wire)},
		{"/leases/many", post, "", forMembers, "\x00\x00\x00\x00\x00\x00\x00\x07"},

		{"/raft/probing", get, "", beforeProof, ""},
		{"/members", get, "", beforeProof, ""},
		{"/version", get, "", beforeProof, ""},
		{"/downgrade/enabled", get, "", beforeProof, ""},
		// These have terms and indexes, and what /members has.
		{"/cairn/progress", get, "", beforeProof, ""},
		{"/cairn/join/1", get, "", beforeProof, ""},

		{"/cairn/join/1", post, "", noData, join}, // the response has the refusal
		{"/cairn/signers/1", get, "", noData, ""},

		{"/members/promote/", post, strconv.FormatUint(c.learner, 10), refuses, ""},
		{"/cairn/image", get, "", refuses, ""},
		{"/cairn/digest", get, "?index=" + strconv.FormatUint(c.applied, 10), refuses, ""},
		{"/cairn/recover/1", get, "", refuses, ""},
		{"/cairn/recover/1", post, "?overrule", refuses, ""},
		{"/cairn/recover/1", http.MethodPut, "", refuses, ""},
		{"/cairn/inspect/report", post, "", refuses, "{}"},
		{"/cairn/inspect/audit", post, "", refuses, everything},
		{"/cairn/inspect/authors", post, "", refuses, "{}"},
		{"/cairn/inspect/watchers", post, "", refuses, everything},
		{"/cairn/inspect/keywatches", post, "", refuses, "[" + text(v3Key).json + "]"},
		{"/cairn/inspect/leases", post, "", refuses, everything},
		{"/cairn/inspect/left", post, "", refuses, fmt.Sprint([]int64{c.lease})},
		{"/cairn/inspect/owners", post, "", refuses, fmt.Sprint([]int64{c.lease})},
		{"/cairn/inspect/rates", post, "", refuses, everything},
		{"/cairn/inspect/timeline", post, "", refuses, "{}"},
	}
}
