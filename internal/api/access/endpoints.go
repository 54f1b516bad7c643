package access

import (
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

// Permission says who may use an endpoint while authentication is on.
type Permission uint8

// An endpoint without a row in the tables below has the zero Permission, which rejects every
// caller.
const (
	// Anyone accepts callers without credentials.
	Anyone Permission = iota + 1
	// AnyUser accepts every user with a valid token, password or certificate.
	AnyUser
	// Keys accepts users with permissions for the keys of the request. The handler knows the keys
	// and checks the permissions.
	Keys
	// Owner accepts the user whose data the request asks for, and administrators. The handler knows
	// the owner and checks the caller.
	Owner
	// Administrator accepts users with the role root.
	Administrator
	// V3Administrator is like Administrator, but does not accept users of the v2 API.
	V3Administrator
	// Gateway leaves the check to the gRPC method that the page calls.
	Gateway
	// Member accepts other members of the cluster. If the cluster has a secret, the caller has
	// proved that it knows the secret.
	Member
	// Certified accepts a page of this member in a browser whose certificate names a user of the
	// v3 API. It accepts nobody while authentication is off.
	Certified
)

// Rate says how a call counts for the limits of operations per second.
type Rate uint8

// Rates of endpoints.
const (
	Unlimited Rate = iota + 1
	Reads
	Writes
	// Operations counts each operation of a transaction as a read or as a write.
	Operations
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

	// CallStreamMethod carries calls of KV. Each of them is checked, counted and logged as one of
	// KV, too.
	CallStreamMethod = "/cairn.Calls/Stream"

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

// Methods has the endpoint of each method of gRPC.
var Methods = map[string]Endpoint{
	pb.KV_Range_FullMethodName:       {Keys, Reads, audit.Read},
	pb.KV_RangeStream_FullMethodName: {Keys, Reads, audit.Read},
	pb.KV_Put_FullMethodName:         {Keys, Writes, audit.Write},
	pb.KV_DeleteRange_FullMethodName: {Keys, Writes, audit.Write},
	pb.KV_Txn_FullMethodName:         {Keys, Operations, audit.Write},
	RepeatPutMethod:                  {Keys, Writes, audit.Write},
	RepeatDeleteMethod:               {Keys, Writes, audit.Write},
	RepeatTxnMethod:                  {Keys, Operations, audit.Write},
	CallStreamMethod:                 {AnyUser, Unlimited, audit.None},
	pb.KV_Compact_FullMethodName:     {Administrator, Unlimited, audit.Write},
	pb.Watch_Watch_FullMethodName:    {Keys, Unlimited, audit.Read},

	pb.Lease_LeaseGrant_FullMethodName:      {AnyUser, Writes, audit.Write},
	pb.Lease_LeaseRevoke_FullMethodName:     {Keys, Unlimited, audit.Write},
	pb.Lease_LeaseKeepAlive_FullMethodName:  {Keys, Unlimited, audit.Write},
	pb.Lease_LeaseTimeToLive_FullMethodName: {AnyUser, Unlimited, audit.Read},
	pb.Lease_LeaseLeases_FullMethodName:     {Keys, Unlimited, audit.Read},

	LockMethod:     {Keys, Writes, audit.Write},
	UnlockMethod:   {Keys, Writes, audit.Write},
	CampaignMethod: {Keys, Writes, audit.Write},
	ProclaimMethod: {Keys, Writes, audit.Write},
	LeaderMethod:   {Keys, Reads, audit.Read},
	ObserveMethod:  {Keys, Reads, audit.Read},
	ResignMethod:   {Keys, Writes, audit.Write},

	pb.Cluster_MemberList_FullMethodName:    {AnyUser, Unlimited, audit.Read},
	pb.Cluster_MemberAdd_FullMethodName:     {Administrator, Unlimited, audit.Admin},
	pb.Cluster_MemberRemove_FullMethodName:  {Administrator, Unlimited, audit.Admin},
	pb.Cluster_MemberUpdate_FullMethodName:  {Administrator, Unlimited, audit.Admin},
	pb.Cluster_MemberPromote_FullMethodName: {Administrator, Unlimited, audit.Admin},

	pb.Maintenance_Status_FullMethodName:     {AnyUser, Unlimited, audit.Read},
	ListAlarms:                               {AnyUser, Unlimited, audit.Read},
	pb.Maintenance_Alarm_FullMethodName:      {Administrator, Unlimited, audit.Admin},
	pb.Maintenance_Defragment_FullMethodName: {Administrator, Unlimited, audit.Admin},
	pb.Maintenance_Hash_FullMethodName:       {Administrator, Unlimited, audit.Read},
	pb.Maintenance_HashKV_FullMethodName:     {Administrator, Unlimited, audit.Read},
	pb.Maintenance_Snapshot_FullMethodName:   {Administrator, Unlimited, audit.Admin},
	pb.Maintenance_MoveLeader_FullMethodName: {Administrator, Unlimited, audit.Admin},
	pb.Maintenance_Downgrade_FullMethodName:  {Administrator, Unlimited, audit.Admin},

	pb.Auth_AuthStatus_FullMethodName:           {Anyone, Unlimited, audit.Read},
	pb.Auth_Authenticate_FullMethodName:         {Anyone, Unlimited, audit.Admin},
	pb.Auth_AuthEnable_FullMethodName:           {Administrator, Unlimited, audit.Admin},
	pb.Auth_AuthDisable_FullMethodName:          {Administrator, Unlimited, audit.Admin},
	pb.Auth_UserGet_FullMethodName:              {Owner, Unlimited, audit.Read},
	pb.Auth_UserList_FullMethodName:             {Administrator, Unlimited, audit.Read},
	pb.Auth_UserAdd_FullMethodName:              {Administrator, Unlimited, audit.Admin},
	pb.Auth_UserDelete_FullMethodName:           {Administrator, Unlimited, audit.Admin},
	pb.Auth_UserChangePassword_FullMethodName:   {Administrator, Unlimited, audit.Admin},
	pb.Auth_UserGrantRole_FullMethodName:        {Administrator, Unlimited, audit.Admin},
	pb.Auth_UserRevokeRole_FullMethodName:       {Administrator, Unlimited, audit.Admin},
	pb.Auth_RoleGet_FullMethodName:              {Owner, Unlimited, audit.Read},
	pb.Auth_RoleList_FullMethodName:             {Administrator, Unlimited, audit.Read},
	pb.Auth_RoleAdd_FullMethodName:              {Administrator, Unlimited, audit.Admin},
	pb.Auth_RoleDelete_FullMethodName:           {Administrator, Unlimited, audit.Admin},
	pb.Auth_RoleGrantPermission_FullMethodName:  {Administrator, Unlimited, audit.Admin},
	pb.Auth_RoleRevokePermission_FullMethodName: {Administrator, Unlimited, audit.Admin},

	SetLimitMethod:    {Administrator, Unlimited, audit.Admin},
	RemoveLimitMethod: {Administrator, Unlimited, audit.Admin},
	ListLimitsMethod:  {Administrator, Unlimited, audit.Read},
	HealMethod:        {Administrator, Unlimited, audit.Admin},

	inspectpb.Inspect_Cluster_FullMethodName:  {AnyUser, Unlimited, audit.None},
	inspectpb.Inspect_Tree_FullMethodName:     {Keys, Reads, audit.Read},
	inspectpb.Inspect_Keys_FullMethodName:     {Keys, Reads, audit.Read},
	inspectpb.Inspect_Search_FullMethodName:   {Keys, Reads, audit.Read},
	inspectpb.Inspect_History_FullMethodName:  {Keys, Reads, audit.Read},
	inspectpb.Inspect_Watchers_FullMethodName: {Keys, Unlimited, audit.Read},
	inspectpb.Inspect_Leases_FullMethodName:   {AnyUser, Unlimited, audit.Read},
	inspectpb.Inspect_Events_FullMethodName:   {Keys, Unlimited, audit.Read},
	inspectpb.Inspect_Access_FullMethodName:   {Owner, Unlimited, audit.Read},
	inspectpb.Inspect_Audit_FullMethodName:    {Administrator, Unlimited, audit.Read},

	inspectpb.Coordination_Locks_FullMethodName:    {Keys, Reads, audit.Read},
	inspectpb.Coordination_Services_FullMethodName: {Keys, Reads, audit.Read},

	inspectpb.Past_Changes_FullMethodName:  {Keys, Reads, audit.Read},
	inspectpb.Past_Revision_FullMethodName: {Keys, Reads, audit.Read},

	HealthCheckMethod: {Anyone, Unlimited, audit.Read},
	HealthListMethod:  {Anyone, Unlimited, audit.Read},
	HealthWatchMethod: {Anyone, Unlimited, audit.Read},
}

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
	// UndoPath is the path below which the web console plans and applies an undo.
	UndoPath = "/ui/undo/"
	// CertificatePath is where the web console gets a token for the certificate of the browser.
	CertificatePath = "/cairn/v1/session/certificate"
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
	InspectPath:  {{anyMethod, Endpoint{Gateway, Unlimited, audit.None}}},
	LimitsPath:   {{anyMethod, Endpoint{Gateway, Unlimited, audit.None}}},
	"/health":    statusMethods,
	"/livez":     statusMethods,
	"/livez/":    statusMethods,
	"/readyz":    statusMethods,
	"/readyz/":   statusMethods,
	"/version":   statusMethods,
	"/metrics":   {{anyMethod, Endpoint{Anyone, Unlimited, audit.None}}},
	// The files of the web console. They have no data: the console asks the API for it.
	"/ui/": {
		{http.MethodGet, Endpoint{Anyone, Unlimited, audit.None}},
		{http.MethodHead, Endpoint{Anyone, Unlimited, audit.None}},
	},
	"/debug/vars": {{http.MethodGet, Endpoint{V3Administrator, Unlimited, audit.None}}},
	"/debug/":     debugMethods,
	// The sign-in of the web console without a password.
	CertificatePath: {{http.MethodPost, Endpoint{Certified, Unlimited, audit.Admin}}},
	// The report of `cairn doctor`.
	"/cairn/report": {{http.MethodGet, Endpoint{AnyUser, Unlimited, audit.None}}},
}

// peerPage is a page of the peer port.
type peerPage struct {
	Permission Permission
	// Audit is as in Endpoint. A sender that is refused gets a record on every page.
	Audit audit.Class
}

// peerPages has the pages of the peer port. Tools, probes, and an etcd that is about to join the
// cluster use the pages with the permission Anyone.
var peerPages = map[string]peerPage{
	"/raft":              {Member, audit.None},
	"/raft/stream/":      {Member, audit.None},
	"/raft/snapshot":     {Member, audit.Admin},
	"/raft/transfer":     {Member, audit.Admin},
	"/raft/piece":        {Member, audit.None},
	"/raft/probing":      {Anyone, audit.None},
	"/members":           {Anyone, audit.None},
	"/members/promote/":  {Member, audit.Admin},
	"/members/hashkv":    {Member, audit.None},
	"/version":           {Anyone, audit.None},
	"/leases":            {Member, audit.None},
	"/leases/internal":   {Member, audit.None},
	"/leases/many":       {Member, audit.None},
	"/downgrade/enabled": {Member, audit.None},
	"/cairn/image":       {Member, audit.Admin},
	"/cairn/progress":    {Member, audit.None},
	"/cairn/join/1":      {Member, audit.None},
	"/cairn/recover/1":   {Member, audit.Admin},
	"/cairn/digest":      {Member, audit.None},
	"/cairn/inspect/":    {Member, audit.None},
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
