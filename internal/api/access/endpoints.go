package access

import (
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// Pages have the same permissions and rates as the methods of gRPC.
type (
	Permission = methods.Permission
	Rate       = methods.Rate
)

// Package methods describes these values.
const (
	Anyone          = methods.Anyone
	AnyUser         = methods.AnyUser
	Keys            = methods.Keys
	Owner           = methods.Owner
	Administrator   = methods.Administrator
	V3Administrator = methods.V3Administrator
	Gateway         = methods.Gateway
	Member          = methods.Member
	ProvenMember    = methods.ProvenMember
	Certified       = methods.Certified

	MemberOrAdministrator = methods.MemberOrAdministrator

	Unlimited  = methods.Unlimited
	Reads      = methods.Reads
	Writes     = methods.Writes
	Operations = methods.Operations
)

// Endpoint is one method of gRPC, or one method of a page.
type Endpoint struct {
	Permission Permission
	Rate       Rate
	// Audit is the class of the calls in the audit log. Class audit.None means that calls are not
	// logged.
	Audit audit.Class
}

// Methods of gRPC that etcd's Go packages have no names for.
const (
	LockMethod     = "/v3lockpb.Lock/Lock"
	UnlockMethod   = "/v3lockpb.Lock/Unlock"
	CampaignMethod = "/v3electionpb.Election/Campaign"
	ProclaimMethod = "/v3electionpb.Election/Proclaim"
	LeaderMethod   = "/v3electionpb.Election/Leader"
	ObserveMethod  = "/v3electionpb.Election/Observe"
	ResignMethod   = "/v3electionpb.Election/Resign"

	RepeatPutMethod    = "/cairn.Repeat/Put"
	RepeatDeleteMethod = "/cairn.Repeat/DeleteRange"
	RepeatTxnMethod    = "/cairn.Repeat/Txn"

	SetLimitMethod    = "/cairn.Limits/Set"
	RemoveLimitMethod = "/cairn.Limits/Remove"
	ListLimitsMethod  = "/cairn.Limits/List"
	HealMethod        = "/cairn.Repair/Heal"

	HealthCheckMethod = "/grpc.health.v1.Health/Check"
	HealthListMethod  = "/grpc.health.v1.Health/List"
	HealthWatchMethod = "/grpc.health.v1.Health/Watch"

	// ListAlarms is pb.Maintenance_Alarm_FullMethodName with the action GET.
	ListAlarms = "/etcdserverpb.Maintenance/Alarm GET"
)

// Methods has the endpoint of each row of the table in package methods.
var Methods = func() map[string]Endpoint {
	classes := map[methods.Audit]audit.Class{
		methods.Unlogged: audit.None,
		methods.LogRead:  audit.Read,
		methods.LogWrite: audit.Write,
		methods.LogAdmin: audit.Admin,
	}
	all := map[string]Endpoint{}
	for path, m := range methods.All() {
		all[path] = Endpoint{m.Permission, m.Rate, classes[m.Audit]}
	}
	return all
}()

// anyMethod stands for all methods of HTTP.
const anyMethod = "*"

// httpMethod is one method of a page.
type httpMethod struct {
	name string
	Endpoint
}

// Paths of pages that the audit log names.
const (
	KeysPath     = "/v2/keys"
	MembersPath  = "/v2/members"
	V2UsersPath  = "/v2/auth/users"
	V2RolesPath  = "/v2/auth/roles"
	V2EnablePath = "/v2/auth/enable"
	LogLevelPath = "/config/local/log"
	// InspectPath is the path below which the gateway serves the Inspect service.
	InspectPath = "/cairn/v1/inspect/"
	// LimitsPath is the path below which the gateway serves the service for limits.
	LimitsPath = "/cairn/v1/limits/"
	// PlainPath is the path below which the keys of v3 are plain bytes.
	PlainPath = "/kv/"
	// UndoPath is the path below which the web console plans and applies an undo.
	UndoPath = "/ui/undo/"
	// QueuePath is the path below which the web console changes a queue.
	QueuePath = "/ui/queue/"
	// RolloutRetryPath is where the web console ends the halt of a rollout.
	RolloutRetryPath = "/ui/rollout/retry"
	// CertificatePath is where the web console gets a token for the certificate of the browser.
	CertificatePath = "/cairn/v1/session/certificate"
	// SignOutPath is where the web console ends its token.
	SignOutPath = "/cairn/v1/session/end"
)

var (
	keyMethods = []httpMethod{
		{http.MethodHead, Endpoint{Keys, Reads, audit.Read}},
		{http.MethodGet, Endpoint{Keys, Reads, audit.Read}},
		{http.MethodPut, Endpoint{Keys, Writes, audit.Write}},
		{http.MethodPost, Endpoint{Keys, Writes, audit.Write}},
		{http.MethodDelete, Endpoint{Keys, Writes, audit.Write}},
	}
	memberMethods = []httpMethod{
		{http.MethodGet, Endpoint{AnyUser, Unlimited, audit.Read}},
		{http.MethodPost, Endpoint{Administrator, Unlimited, audit.Admin}},
		{http.MethodDelete, Endpoint{Administrator, Unlimited, audit.Admin}},
		{http.MethodPut, Endpoint{Administrator, Unlimited, audit.Admin}},
	}
	userMethods = []httpMethod{
		{http.MethodGet, Endpoint{Administrator, Unlimited, audit.Read}},
		{http.MethodPut, Endpoint{Administrator, Unlimited, audit.Admin}},
		{http.MethodDelete, Endpoint{Administrator, Unlimited, audit.Admin}},
	}
	listMethods   = userMethods[:1]
	statusMethods = []httpMethod{{http.MethodGet, Endpoint{Anyone, Unlimited, audit.None}}}
	debugMethods  = []httpMethod{{anyMethod, Endpoint{V3Administrator, Unlimited, audit.None}}}
)

// pages has the methods of each page on the listeners for clients and for metrics, in the order in
// which a refusal of another method lists them. A path that ends with a slash stands for all pages
// below it without a row of their own.
var pages = map[string][]httpMethod{
	KeysPath:          keyMethods,
	KeysPath + "/":    keyMethods,
	MembersPath:       memberMethods,
	MembersPath + "/": memberMethods,
	V2UsersPath:       listMethods,
	V2UsersPath + "/": userMethods,
	V2RolesPath:       listMethods,
	V2RolesPath + "/": userMethods,
	V2EnablePath: {
		{http.MethodGet, Endpoint{V3Administrator, Unlimited, audit.Read}},
		{http.MethodPut, Endpoint{Administrator, Unlimited, audit.Admin}},
		{http.MethodDelete, Endpoint{Administrator, Unlimited, audit.Admin}},
	},
	"/v2/auth/": { // not found
		{http.MethodGet, Endpoint{Anyone, Unlimited, audit.Read}},
		{anyMethod, Endpoint{Anyone, Unlimited, audit.Admin}},
	},
	"/v2/machines": {
		{http.MethodGet, Endpoint{AnyUser, Unlimited, audit.None}},
		{http.MethodHead, Endpoint{AnyUser, Unlimited, audit.None}},
	},
	"/v2/stats/": {{http.MethodGet, Endpoint{AnyUser, Unlimited, audit.None}}},
	LogLevelPath: {{http.MethodPut, Endpoint{Administrator, Unlimited, audit.Admin}}},
	"/v3/":       {{anyMethod, Endpoint{Gateway, Unlimited, audit.None}}},
	UndoPath:     {{http.MethodPost, Endpoint{Gateway, Unlimited, audit.None}}},
	QueuePath:    {{http.MethodPost, Endpoint{Gateway, Unlimited, audit.None}}},
	InspectPath:  {{anyMethod, Endpoint{Gateway, Unlimited, audit.None}}},
	LimitsPath:   {{anyMethod, Endpoint{Gateway, Unlimited, audit.None}}},
	RolloutRetryPath: {
		{http.MethodPost, Endpoint{Gateway, Unlimited, audit.None}},
	},
	PlainPath: {
		{http.MethodGet, Endpoint{Gateway, Unlimited, audit.None}},
		{http.MethodHead, Endpoint{Gateway, Unlimited, audit.None}},
		{http.MethodPut, Endpoint{Gateway, Unlimited, audit.None}},
		{http.MethodDelete, Endpoint{Gateway, Unlimited, audit.None}},
	},
	"/health":  statusMethods,
	"/livez":   statusMethods,
	"/livez/":  statusMethods,
	"/readyz":  statusMethods,
	"/readyz/": statusMethods,
	"/version": statusMethods,
	"/metrics": {{anyMethod, Endpoint{Anyone, Unlimited, audit.None}}},
	// The files of the web console. They have no data: the console asks the API for it.
	"/ui/": {
		{http.MethodGet, Endpoint{Anyone, Unlimited, audit.None}},
		{http.MethodHead, Endpoint{Anyone, Unlimited, audit.None}},
	},
	"/debug/vars": {{http.MethodGet, Endpoint{V3Administrator, Unlimited, audit.None}}},
	"/debug/":     debugMethods,
	// The sign-in of the web console without a password, and its sign-out.
	CertificatePath: {{http.MethodPost, Endpoint{Certified, Unlimited, audit.Admin}}},
	SignOutPath:     {{http.MethodPost, Endpoint{AnyUser, Unlimited, audit.Admin}}},
	// The report of `cairn doctor`.
	"/cairn/report":   {{http.MethodGet, Endpoint{AnyUser, Unlimited, audit.None}}},
	"/cairn/findings": {{http.MethodGet, Endpoint{AnyUser, Unlimited, audit.None}}},
}

// peerPage is a page of the peer port.
type peerPage struct {
	Permission Permission
	// Audit is as in Endpoint. A sender that is refused gets a record on every page.
	Audit audit.Class
}

// peerPages has the pages of the peer port. Tools, probes, and an etcd that is about to join the
// cluster use the pages with the permission Anyone. Without a secret or peer certificates, a
// stranger may also get those with Member: package peer/admission closes the ones with data, but
// not beside an etcd. So they may give only what the protocol of etcd gives.
var peerPages = map[string]peerPage{
	"/raft":              {Member, audit.None},
	"/raft/stream/":      {Member, audit.None},
	"/raft/snapshot":     {Member, audit.Admin},
	"/raft/transfer":     {Member, audit.Admin},
	"/raft/piece":        {Member, audit.None},
	"/raft/probing":      {Anyone, audit.None},
	"/members":           {Anyone, audit.None},
	"/members/promote/":  {MemberOrAdministrator, audit.Admin},
	"/members/hashkv":    {Member, audit.None},
	"/version":           {Anyone, audit.None},
	"/leases":            {Member, audit.None},
	"/leases/internal":   {Member, audit.None},
	"/leases/many":       {Member, audit.None},
	"/downgrade/enabled": {Member, audit.None},
	"/cairn/image":       {ProvenMember, audit.Admin},
	"/cairn/signers/1":   {Member, audit.None},
	"/cairn/progress":    {Member, audit.None},
	"/cairn/join/1":      {Member, audit.None},
	"/cairn/recover/1":   {ProvenMember, audit.Admin},
	"/cairn/digest":      {ProvenMember, audit.None},
	"/cairn/inspect/":    {ProvenMember, audit.None},
}

// row returns the row for a path and the path that the row names: this one, or the closest path
// above it that ends with a slash.
func row[T any](table map[string]T, path string) (row T, of string, ok bool) {
	if row, ok = table[path]; ok {
		return row, path, true
	}
	for i := strings.LastIndexByte(path, '/'); i > 0; i = strings.LastIndexByte(path[:i], '/') {
		if row, ok = table[path[:i+1]]; ok {
			return row, path[:i+1], true
		}
	}
	return row, "", false
}
