package inspect

import (
	"strings"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
)

// mostNames bounds the search for drained instances. Their marks have no lease, so it has to look
// at the name of each key.
const mostNames = 1_000_000

type serviceLayout struct {
	*groupSearch
	withDrained bool
}

func (l *serviceLayout) eachName(fn func(string)) {
	l.eachLeased(l.keyspace, func(e mvcc.Entry) {
		if name, ok := l.nameOf(e); ok {
			fn(name)
		}
	})
	if !l.withDrained {
		return
	}
	l.eachMark(l.keyspace, func(_ mvcc.Entry, service, _ string) { fn(service) })
}

func (l *serviceLayout) nameOf(e mvcc.Entry) (string, bool) {
	if e.Meta().ValueSize < len("a:1") {
		return "", false
	}
	switch keylayout.RoleOf(e.Key(), "", e.LeaseID()) {
	case keylayout.RoleTask, keylayout.RoleClaim, keylayout.RoleMark, keylayout.RoleRecord:
		return "", false // the value may be anything, also an address
	}
	reads := &l.reads.other
	if _, ok := keylayout.QueueOf(e.Key(), e.LeaseID()); ok || strings.Contains(e.Key(), ":") {
		reads = &l.reads.likely
	}
	if !l.mayRead(reads, e) {
		return "", false
	}
	in, ok := l.instanceOf(e)
	return in.Service, ok
}

// each also finds instances without a lease, unless there are very many keys below the name.
func (l *serviceLayout) each(name string, fn func(mvcc.Entry)) {
	look := func(e mvcc.Entry) {
		if service, ok := l.nameOf(e); ok && service == name {
			fn(e)
		}
	}
	if k := l.below(name); k.keys > mostValues {
		l.eachLeased(k, look)
	} else {
		k.each("", func(e mvcc.Entry) bool { look(e); return l.goesOn() })
	}
}

func (l *serviceLayout) eachMark(k *keyspace, fn func(e mvcc.Entry, service, address string)) {
	if k.keys > mostNames {
		l.more = true
		return
	}
	k.each("", func(e mvcc.Entry) bool {
		if service, address, ok := keylayout.DrainedOf(e.Key()); ok {
			fn(e, service, address)
		}
		return l.goesOn()
	})
}

func (l *serviceLayout) describe(g *inspectpb.Group) {
	for i, p := range g.Participants {
		in, ok := l.instanceOf(l.kv.Get(string(p.Key)))
		if !ok {
			return // the disk has failed, and so does the call
		}
		p.State, p.Layout, p.Metadata = inspectpb.Participant_INSTANCE, in.Layout, in.Metadata
		p.Value, p.Addresses = excerpt(in.Addresses[0], 0), in.Addresses
		l.room -= instanceBytes(in)
		if l.room <= 0 {
			g.Participants = g.Participants[:i+1]
			break
		}
	}
	if !l.withDrained {
		return
	}
	l.eachMark(l.below(string(g.Name)), func(e mvcc.Entry, service, address string) {
		switch {
		case service != string(g.Name):
			return // the mark belongs to a service with a longer name
		case l.room <= 0:
			l.more = true
			return
		}
		l.room -= participantBytes + len(e.Key())
		g.Drained = append(g.Drained, &inspectpb.Participant{Key: []byte(e.Key()),
			Value: excerpt(address, 0), CreateRevision: e.Meta().CreateRevision})
	})
}

// instanceBytes estimates the memory of an instance in a response.
func instanceBytes(in keylayout.Instance) (n int) {
	const stringBytes = 32
	for _, address := range in.Addresses {
		n += stringBytes + len(address)
	}
	for name, value := range in.Metadata {
		n += 2*stringBytes + len(name) + len(value)
	}
	return n
}
