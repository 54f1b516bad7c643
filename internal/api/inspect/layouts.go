package inspect

import (
	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A value may be on the disk. So each of the counts in valueReads has this bound.
	mostValues = 20_000
	// A larger value than usualValue counts as several reads.
	usualValue = 16 << 10
	// largestValue is the size of the largest value that is read. That of go-micro describes each
	// method of the service.
	largestValue = 256 << 10
)

// groupLayout says how keys form locks, or services.
type groupLayout interface {
	// eachName calls fn for the name of each group, at least once.
	eachName(fn func(string))
	// each calls fn for the keys of a group.
	each(name string, fn func(mvcc.Entry))
	// describe sets states and values. The participants are in the order of their creation.
	describe(g *inspectpb.Group)
}

type lockLayout struct{ *groupSearch }

func (l lockLayout) eachName(fn func(string)) {
	l.eachLeased(l.keyspace, func(e mvcc.Entry) {
		if name, ok := l.nameOf(e); ok {
			fn(name)
		}
	})
}

func (l lockLayout) nameOf(e mvcc.Entry) (string, bool) {
	if name, ok := keylayout.QueueOf(e.Key(), e.LeaseID()); ok {
		// A key without a value waits for the lock, also behind instances.
		if name == l.lastService && name != "" && e.Meta().ValueSize > 0 || !l.wants(name) {
			return "", false
		}
		if e.Meta().ValueSize > 0 && (!l.mayRead(&l.reads.likely, e) || l.addressOf(e) != "") {
			l.lastService = name // an instance may have such a key, too
			return "", false
		}
		return name, true
	}
	name, _, ok := keylayout.ReadWriteLockOf(e.Key())
	return name, ok
}

func (l lockLayout) each(name string, fn func(mvcc.Entry)) {
	l.eachLeased(l.below(name), func(e mvcc.Entry) {
		value := func() string {
			if !l.mayRead(&l.reads.other, e) {
				return ""
			}
			return l.valueOf(e)
		}
		if keylayout.InQueue(name, e.Key(), e.LeaseID(), value) {
			fn(e)
		}
	})
}

func (l lockLayout) describe(g *inspectpb.Group) {
	complete, onlyReaders := l.covers(wire.Prefix(string(g.Name)+"/")), true
	for i, p := range g.Participants {
		e := l.kv.Get(string(p.Key))
		_, reader, _ := keylayout.ReadWriteLockOf(e.Key())
		onlyReaders = onlyReaders && reader
		p.Value = excerpt(l.valueOf(e), 0)
		switch {
		case i > 0 && !onlyReaders:
			p.State = inspectpb.Participant_WAITING
		case !complete:
			p.State = inspectpb.Participant_UNKNOWN
		case e.Meta().ValueSize > 0:
			p.State = inspectpb.Participant_LEADER
		default:
			p.State = inspectpb.Participant_HOLDER
		}
	}
}

// valueReads counts the values that the search for names has read, and then that for their keys.
type valueReads struct {
	likely int // of keys that are named like instances
	other  int
}

// mayRead counts the read of a value, or notes that the response is incomplete.
func (x *groupSearch) mayRead(reads *int, e mvcc.Entry) bool {
	*reads++
	if size := e.Meta().ValueSize; size <= largestValue {
		*reads += size / usualValue
	}
	x.more = x.more || *reads > mostValues
	return *reads <= mostValues
}

func (x *groupSearch) valueOf(e mvcc.Entry) string {
	if size := e.Meta().ValueSize; size == 0 || size > largestValue {
		return ""
	}
	kv, err := x.kv.Load(e)
	if err != nil {
		x.err = err
		return ""
	}
	return kv.Fields().Value
}

func (x *groupSearch) instanceOf(e mvcc.Entry) (keylayout.Instance, bool) {
	return keylayout.InstanceOf(e.Key(), x.valueOf(e), e.LeaseID())
}

// addressOf returns the address in a value of package naming/endpoints, and "" for other values.
func (x *groupSearch) addressOf(e mvcc.Entry) string {
	return keylayout.AddressOf(x.valueOf(e))
}
