package machine

import (
	"errors"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// cairn wraps its own commands in a Range, because an etcd ignores that. A cairn must not ignore
// one that it does not know. These prefixes, and wire.HasOwnField, tell that a command is cairn's.
const (
	ownKeys  = "cairn/" // of the key of the Range
	ownPaths = "/3/"    // of the path of a v2 request
)

// besideEtcdKey is the key of the Range that records that an etcd is a member. It has level 2.
const besideEtcdKey = ownKeys + "etcd"

// errUnknownCommand becomes an UnknownEntryError.
var errUnknownCommand = errors.New("machine: unknown command")

// BesideEtcd returns the body of a KindRange command. After it, each CORRUPT alarm stops the writes
// of all members, as it does on an etcd. StartRequests ends that.
func BesideEtcd() []byte { return wire.AppendString(nil, 1, besideEtcdKey) }

// ReceivedFromEtcd is for a database that an etcd has sent. That etcd has ignored BesideEtcd, which
// the cairns have applied.
func (m *Machine) ReceivedFromEtcd() error {
	b := m.eng.NewBatch()
	m.requests.NoteEtcd(b)
	m.history = m.history.WithEtcd()
	storeHistory(b, m.history)
	if err := m.eng.Commit(b); err != nil {
		return err
	}
	m.publish()
	return m.eng.Flush()
}

// Known reports whether this version can execute a command.
func Known(c *wire.Command) bool {
	switch c.Kind {
	case wire.KindRange:
		return knownRange(c.Body)
	case wire.KindV2:
		q, err := wire.ParseV2Request(c.Body)
		return err != nil || knownRequest(c, &q)
	}
	return c.Kind.Known()
}

func knownRange(body []byte) bool {
	key, argument := "", []byte(nil)
	if q, ok := wire.ParseRangeRequest(body); ok {
		key, argument = string(q.Key), q.End
	}
	return !wire.HasOwnField(body) && (!strings.HasPrefix(key, ownKeys) || key == startKey ||
		key == besideEtcdKey || knownHistoryCommand(key, argument))
}

func knownRequest(c *wire.Command, q *wire.V2Request) bool {
	switch q.Path {
	case LimitsRecord, MirrorRecord:
		return true
	case RepeatRecord:
		write, err := wire.ParseCommand(wire.StringBytes(q.Val))
		return err != nil || write.Kind == wire.KindNone || write.Kind.Known()
	}
	return c.Raw || !strings.HasPrefix(q.Path, ownPaths)
}

// rangeCommand executes a Range that carries no v2 request.
func (m *Machine) rangeCommand(body []byte) error {
	if !knownRange(body) {
		return errUnknownCommand
	}
	q, ok := wire.ParseRangeRequest(body)
	if !ok {
		return nil
	}
	switch string(q.Key) {
	case startKey:
		// The members may have changed since the leader has seen that they run cairn.
		if string(q.End) == memberList(m.config.View()) {
			m.requests.Start(m.batch, m.kv.Rev())
		}
	case besideEtcdKey:
		m.requests.NoteEtcd(m.batch)
	}
	return nil
}

// v2Command executes a v2 request, or the command of cairn that it carries.
func (m *Machine) v2Command(c *wire.Command, r *Result, eff *Effects) error {
	switch q, err := wire.ParseV2Request(c.Body); {
	case err != nil:
		r.Err = wire.Malformed()
	case !knownRequest(c, &q):
		return errUnknownCommand
	case q.Path == LimitsRecord:
		r.Err = m.changeLimits(identity(c), &q)
	case q.Path == RepeatRecord:
		return m.repeat(c, &q, r, eff)
	default:
		m.v2(&q, r)
	}
	return nil
}
