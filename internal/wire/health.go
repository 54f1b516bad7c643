package wire

import (
	"context"

	"google.golang.org/grpc/codes"

	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// Health says whether a member can serve its clients. The zero value means that it can.
// docs/decisions/health.md#redirects explains what follows from it.
type Health struct {
	Cause Cause
	Stage Stage
	// Elsewhere is set unless the stage is StageWell.
	Elsewhere Elsewhere
}

// Verdict is all that a member knows of its own health.
type Verdict struct {
	Health
	// Slow is set if its log is steadily slower than those of a quorum. It keeps its clients.
	Slow bool
	// Quarantined is set if the cause is CauseCorrupt without an alarm: that would stop the etcd
	// members of the cluster, or an operator has ended it.
	Quarantined bool
	// Unconfirmed is set during an alarm that a quarantine would follow. A view shows the end of
	// the alarm before the verdict does.
	Unconfirmed bool
}

// Elsewhere says whether the clients of a sick member have a better place. It follows from what
// the other voters have reported since the member fell sick.
type Elsewhere uint8

// The answers.
const (
	ElsewhereUnknown Elsewhere = iota // no voter reports
	ElsewhereYes                      // another voter has a leader, and serves
	ElsewhereNo                       // too many voters report that they do not serve
)

// Sick reports whether the member cannot serve now.
func (h Health) Sick() bool { return h.Stage >= StageSick }

// Redirects reports whether the member sends clients away. It does not if it knows that they have
// no better place, and if a wait may help: then they get what they would get without redirects.
func (h Health) Redirects() bool {
	return h.Stage != StageWell && (h.Elsewhere != ElsewhereNo || !h.Cause.Measured())
}

// Stage is for how long a member could not serve. Each stage sends more clients away.
type Stage uint8

// The stages.
const (
	StageWell       Stage = iota
	StageRecovering       // it serves again, but it was sick twice in a short time
	StageSick             // it refuses the calls of clients that retry
	StageLasting          // it also ends their streams
)

// Cause is why a member cannot serve.
type Cause uint8

// The causes. If there are several, the first one counts.
const (
	CauseCorrupt Cause = iota + 1
	CauseCannotWrite
	CauseStarting
	CauseNoQuorum
	CauseLateLog
	CauseBehind
	LastCause = CauseBehind
)

var causes = [...]struct {
	label string
	text  string
}{
	{"none", ""},
	CauseCorrupt:     {"corrupt", "its data are damaged, or differ from those of the others"},
	CauseCannotWrite: {"cannot_write", "it cannot write to its disk"},
	CauseStarting:    {"starting", "it has not reached a leader since its start"},
	CauseNoQuorum:    {"no_quorum", "it cannot reach a leader with a quorum"},
	CauseLateLog:     {"late_log", "its disk does not answer"},
	CauseBehind:      {"behind", "it is far behind the leader"},
}

// String returns the label of the cause in metrics.
func (c Cause) String() string { return causes[c].label }

// Measured reports whether a cause follows from delays. It may come and go, and calls wait for it.
func (c Cause) Measured() bool { return c >= CauseNoQuorum }

// Text describes the cause for people.
func (c Cause) Text() string { return causes[c].text }

// Caller is what a member may expect of a client whose call it refuses.
type Caller uint8

const (
	// CallerStays needs the response of this member: it may give up at the first error, or it has
	// no other endpoint.
	CallerStays Caller = iota
	// CallerRetries sends the call to its next endpoint after a Redirect.
	CallerRetries
)

// CallerKey is the key of a Caller in a context. It overrides what the call itself shows.
type CallerKey struct{}

// WithCaller returns a context with a Caller.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, CallerKey{}, c)
}

// Redirect refuses a call that has had no effect, and never will. etcd's Go client retries every
// call after this code, also a write.
func Redirect(reason string) *Error {
	return newError(codes.DeadlineExceeded, refusal.Prefix+reason)
}

// Unavailable is Redirect for streams, and for other clients.
func Unavailable(reason string) *Error { return newError(codes.Unavailable, refusal.Prefix+reason) }

// IsRefusal reports whether err is a Redirect, an Unavailable or ErrNoConnection.
func IsRefusal(err error) bool { return refusal.Is(err) }

var (
	// ErrTimeoutUnsent is ErrTimeout for a write that is in no log. As in etcd, it has the code
	// that makes the Go client retry.
	ErrTimeoutUnsent = newError(codes.DeadlineExceeded, ErrTimeout.Error())
	// ErrNoConnection is Redirect for a login. etcd's Go client retries after exactly this text.
	// It logs in before it resumes a watch, and any other code would end that watch for good.
	ErrNoConnection = newError(codes.Unavailable, refusal.NoConnection)
)

// With RetryHeader in an HTTP request, a sick member refuses the request at once. Its response then
// has RefusedHeader.
const (
	RetryHeader   = "X-Cairn-Retry"
	RefusedHeader = "X-Cairn-Refused"
)

// StartingPrefix comes before what a starting member waits for.
const StartingPrefix = refusal.StartingPrefix

// HidesProgressKey is the metadata with which a client accepts progress for all its watchers.
const HidesProgressKey = refusal.HidesProgressKey

// RepeatsPartsKey is the metadata with which a client says that it repeats a RangeStream.
const RepeatsPartsKey = refusal.RepeatsPartsKey

// AsksCompactionKey is the metadata of a watch stream of the gRPC proxy. If a member refuses a
// watch there because of the token, the response has its compacted revision, or 1.
const AsksCompactionKey = "cairn-asks-compaction"
