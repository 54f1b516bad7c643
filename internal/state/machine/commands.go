package machine

import (
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

// cairn wraps its own commands in a Range, because an etcd ignores that. A cairn must not ignore
// one that it does not know. These prefixes, and wire.HasOwnField, tell that a command is cairn's.
const (
	ownKeys  = "cairn/" // of the key of the Range
	ownPaths = "/3/"    // of the path of a v2 request
)

// errUnknownCommand becomes an UnknownEntryError.
var errUnknownCommand = errors.New("machine: unknown command")

// ownCommand describes a command of the log that etcd does not have.
type ownCommand struct {
	// carrier is KindRange or KindV2. The name is the key of the Range or the path of the request,
	// and the argument is the end of the Range or the value of the request. An export to etcd lets
	// the etcd skip a Range, and refuses a log that ends with a v2 request.
	carrier wire.Kind
	name    string
	// purpose is the text for "cairn inspect".
	purpose string
	// level is the first protocol level that knows the command.
	level wire.Level
	// raises marks the command that takes a cluster to its level, so it cannot wait for that level.
	// Its proposer checks that all members announce the level.
	raises bool
	// accepts reports whether this version knows an argument. If it is nil, each one is known.
	accepts func(argument []byte) bool

	// apply and history are the effects of a Range. They are apart, because PositionAfter follows
	// the history through entries without a machine.
	apply   func(m *Machine, argument []byte)
	history func(h *history.History, argument []byte, at history.Mark, rev int64) *history.History
	// request is the effect of a v2 request. Its errors are those of Machine.command.
	request func(m *Machine, q ownRequest) (Result, error)
}

// ownRequest has copies. With pointers, the call through the table would move the command and the
// result of each put to the heap.
type ownRequest struct {
	wire.V2Request
	command wire.Command
	result  Result // so far
	effects *Effects
}

// ownCommands has all of them. A released row never changes: members of different releases must
// apply a log alike.
var ownCommands []ownCommand

// A repeat executes another command, so Go would find a cycle in an initializer of the variable.
func init() {
	ownCommands = []ownCommand{
		{carrier: wire.KindV2, name: LimitsRecord, level: wire.Level0,
			purpose: "changes a limit",
			request: (*Machine).limitsCommand},
		{carrier: wire.KindV2, name: MirrorRecord, level: wire.Level0,
			purpose: "moves the mirror of the v2 keys",
			request: (*Machine).mirrorCommand},
		{carrier: wire.KindV2, name: RepeatRecord, level: wire.Level1,
			purpose: "carries a write with a request ID",
			accepts: carriesKnownWrite, request: (*Machine).repeatCommand},
		{carrier: wire.KindRange, name: startKey, level: wire.Level1,
			purpose: "starts the table of request IDs",
			apply:   (*Machine).startRequests},
		{carrier: wire.KindRange, name: besideEtcdKey, level: wire.Level2,
			purpose: "notes that an etcd is a member",
			apply:   (*Machine).noteEtcd},
		{carrier: wire.KindRange, name: beginHistoryKey, level: wire.Level3,
			purpose: "begins a history",
			accepts: isKind, history: beginHistory},
		{carrier: wire.KindRange, name: shareHistoryKey, level: wire.Level3,
			purpose: "notes an etcd in the history",
			accepts: isHistory, history: shareHistory},
		{carrier: wire.KindRange, name: resumeHistoryKey, level: wire.Level3,
			purpose: "notes that the last etcd has left",
			history: resumeHistory},
		{carrier: wire.KindRange, name: level4Key, level: wire.Level4, raises: true,
			purpose: "raises the cluster to protocol level 4",
			accepts: isFirstKind, history: beginLevel4},
		{carrier: wire.KindRange, name: charterKey, level: wire.Level4,
			purpose: "notes the size and the token of the cluster",
			apply:   (*Machine).noteCharter},
		// The releases up to 0.9.0 have level 4, and lack this row. No member of theirs gets the
		// entry: see docs/decisions/archive.md#the-clock-raises-the-revision.
		{carrier: wire.KindRange, name: raiseKey, level: wire.Level4,
			purpose: "raises the revision after a restore or a recovery",
			accepts: isRevision, apply: (*Machine).raiseRevision},
		{carrier: wire.KindRange, name: level5Key, level: wire.Level5, raises: true,
			purpose: "raises the cluster to protocol level 5",
			accepts: isFirstKind, history: beginLevel5},
	}
}

// findRow returns nil if this version does not know the name, or the argument.
func findRow(carrier wire.Kind, name string, argument []byte) *ownCommand {
	for i := range ownCommands {
		row := &ownCommands[i]
		if row.carrier == carrier && row.name == name &&
			(row.accepts == nil || row.accepts(argument)) {
			return row
		}
	}
	return nil
}

// findRange returns the row of a Range. That of an etcd has none, and is known.
func findRange(body []byte) (row *ownCommand, argument []byte, known bool) {
	known = !wire.HasOwnField(body)
	q, ok := wire.ParseRangeRequest(body)
	if !ok || !strings.HasPrefix(wire.BytesString(q.Key), ownKeys) {
		return nil, nil, known
	}
	row = findRow(wire.KindRange, wire.BytesString(q.Key), q.End)
	return row, q.End, known && row != nil
}

// findRequest returns the row of a v2 request. That of a client or an etcd has none, and is known.
func findRequest(c *wire.Command, q *wire.V2Request) (row *ownCommand, known bool) {
	if !strings.HasPrefix(q.Path, ownPaths) {
		return nil, true
	}
	row = findRow(wire.KindV2, q.Path, wire.StringBytes(q.Val))
	// Only an etcd writes a raw request. It means nothing new, unless it carries an unknown write.
	return row, row != nil || c.Raw && q.Path != RepeatRecord
}

// find returns the row of any command, if it has one, and whether this version can execute it.
func find(c *wire.Command) (row *ownCommand, known bool) {
	switch c.Kind {
	case wire.KindRange:
		row, _, known = findRange(c.Body)
		return row, known
	case wire.KindV2:
		if q, err := wire.ParseV2Request(c.Body); err == nil {
			return findRequest(c, &q)
		}
	}
	return nil, c.Kind.Known()
}

// Known reports whether this version can execute a command.
func Known(c *wire.Command) bool {
	_, known := find(c)
	return known
}

// Purpose says what a command of cairn does. It returns "" for all other commands.
func Purpose(c *wire.Command) string {
	if row, _ := find(c); row != nil {
		return row.purpose
	}
	return ""
}

// CheckLevel refuses a command that the cluster may not use yet. In the log, it would stop the
// members of the previous release, and end the rollback.
//
// Levels up to 2 are not stored, so they always pass. Their proposers ask what each member is.
func (v *View) CheckLevel(kind wire.Kind, body []byte) error {
	switch row, known := find(&wire.Command{Kind: kind, Body: body}); {
	case !known:
		return errUnknownCommand
	case row != nil && row.level > v.Level() && !row.raises:
		return status.Errorf(codes.FailedPrecondition, "cairn: the command %s needs protocol level "+
			"%d, and the cluster has level %d: upgrade all members, and run \"cairn upgrade finish\"",
			row.name, row.level, v.Level())
	}
	return nil
}

// rangeCommand executes a Range that carries no v2 request. historyAfter does the rest.
func (m *Machine) rangeCommand(body []byte) error {
	row, argument, known := findRange(body)
	if !known {
		return errUnknownCommand
	}
	if row != nil && row.apply != nil {
		row.apply(m, argument)
	}
	return nil
}

// v2Command executes a v2 request, or the command of cairn that it carries.
func (m *Machine) v2Command(c *wire.Command, r *Result, eff *Effects) error {
	q, err := wire.ParseV2Request(c.Body)
	if err != nil {
		r.Err = wire.Malformed()
		return nil
	}
	switch row, known := findRequest(c, &q); {
	case !known:
		return errUnknownCommand
	case row != nil:
		*r, err = row.request(m, ownRequest{q, *c, *r, eff})
		return err
	}
	m.v2(&q, r)
	return nil
}
