// Package api has no code. Its folders are everything that clients connect to. Those that parse
// requests and encode responses (v3, v2, gateway, plainkv) must not open a file, or know raft.
//
// # The way of a call
//
//	socket → listener ─┬─ HTTP/2 → rpc ─┬─ gRPC ──────────────────────────────┬→ v3: interceptor,
//	                   │                └─ pages ─┐                           │      then handler
//	                   └─ HTTP/1 → http1, ────────┴─┬→ gateway → rpc.Local ───┘
//	                               net/http         └→ v2, admin, console
//
// The steps:
//
//  1. listener accepts the connection, limits the number of connections, speaks TLS, and looks at
//     the first three bytes.
//  2. rpc is the only code that reads or writes HTTP/2 frames. It opens the window of a stream when
//     there is memory for its whole message. listener.Bodies does the same for a body of HTTP.
//  3. gateway turns JSON into a message. rpc.Local passes it on as a function call.
//  4. The interceptor of v3 checks the member and the caller, for both kinds of calls. In a proxy,
//     grpcproxy takes the place of v3.
//  5. The handler reserves the memory of a large response before it builds the response. The
//     reservation shrinks as rpc sends. The call owns it, and releases the rest when it ends.
//
// Rates, quotas and the fair queue also stop calls. ARCHITECTURE.md has all gates of a put.
//
// # The sum of the memory
//
// memory.Limit.NewPools divides --memory-limit. These are the sizes in MiB for three limits, with
// the default --max-request-bytes:
//
//	pool        256  1024  8192   who takes it              when it is full
//	requests     16    64   128   rpc, Bodies, interceptor  wait; slow senders lose their call
//	unreserved   64   128   128   rpc, Bodies               the newest streams are refused
//	lists        32   128   256   streams of ranges         wait; paused readers lose their call
//	responses    40   160   320   handlers, watches         wait; slow readers lose their call
//	waiting       4    16    32   locks, elections          refuse
//	watchers     64   256  2048   watch streams             refuse
//	peers       128   128   128   package peer              refuse; the sender retries
//	sum         348   880  3040
//
// Keys and values take up to half of the limit, minus 128 MiB. A pool is a bound and no allocation.
// So a small member keeps its limit under each kind of load, but not if all kinds peak at once.
// Small requests and responses are in no pool. Neither are the blocks that a read holds, so
// memory.Limit.Processors bounds the reads. docs/guide/server-limits.md has the other uses.
package api
