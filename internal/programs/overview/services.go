package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Service has all that is known under one name.
type Service struct {
	Name      string     `json:"name"`
	Instances []Instance `json:"instances"` // in the order of their addresses
	Listed    int        `json:"listed"`    // instances that callers find
	Lost      int        `json:"lost"`
	// Omitted counts the listed keys for which a page had no room. Instances lacks them.
	Omitted int `json:"omitted,omitzero"`
	// Ambiguous says that its keys also fit an election.
	Ambiguous bool `json:"ambiguous,omitzero"`
	// Marks are the drain marks that fit no running instance. But the keys do not tell of a drained
	// instance without a record: only the members know that it watches its mark. See OfPage.
	Marks []Mark `json:"marks,omitempty"`
	// Rollout is nil unless its instances have --watch, and Halt unless that has halted.
	Rollout *Rollout `json:"rollout,omitempty"`
	Halt    *Halt    `json:"halt,omitempty"`
}

// Mark is a key that drains an address.
type Mark struct {
	Key     string `json:"key"`
	Address string `json:"address"`
}

// Rollout says which settings are final.
type Rollout struct {
	Stable int64 `json:"stable_revision"` // 0 until the first rollout has ended, and after a restore
	Target int64 `json:"target_revision"`

	state roster.State
}

// Halt is the failure that keeps instances from the newest settings.
type Halt struct {
	roster.Halt
	Held int `json:"held"` // instances
}

// Advice says what ends the halt. retry is the way to retry a rollout, such as a command.
func (h *Halt) Advice(retry string) string {
	switch h.Reason {
	case roster.Restored:
		return "Write the settings again, or take them as they are: " + retry
	case roster.KeysLost:
		return "This also confirms them, for the whole service: " + retry
	case roster.Unreadable:
		return "Use the release of its instances, or delete the key that ends with /" +
			roster.StateName + "."
	}
	return "Correct the settings, or undo the change. If the cause was elsewhere: " + retry
}

// Problems returns InstancesLost and RolloutHalted, if they apply.
func (s *Service) Problems() (problems []Problem) {
	if s.Lost > 0 {
		in := s.Instances[slices.IndexFunc(s.Instances, func(in Instance) bool { return in.Lost })]
		cause := cmp.Or(in.Cause, "its program has crashed, and is not healthy yet")
		problems = append(problems, Problem{Kind: InstancesLost, Name: s.Name, Count: s.Lost,
			Since: in.Since,
			Text: words.Shown(fmt.Sprintf("The service %s has lost %s, and has %d in its list. "+
				"%s on %s: %s.", s.Name, words.Counted(int64(s.Lost), "instance"), s.Listed,
				in.Address, in.Machine, cause)),
			Advice: "Look at its log on " + Word(in.Machine) + ". If it is gone for good, " +
				"delete the key " + Word(roster.Prefix(s.Name)+in.Address) + "."})
	}
	if h := s.Halt; h != nil {
		problems = append(problems, Problem{Kind: RolloutHalted, Name: s.Name,
			Count:  max(1, h.Held),
			Text:   "The rollout of " + words.Shown(s.Name) + " has halted: " + h.Error() + ".",
			Advice: h.Advice("retry the rollout.")})
	}
	return problems
}

// place is an address in a service.
type place struct {
	service string
	address string
}

type listing struct {
	place
	created int64
}

type mark struct {
	place
	isObeyed bool
}

// services has its listings and marks by key, and its records by service.
type services struct {
	listings map[string]listing
	marks    map[string]mark
	records  map[string]*roster.Reader
}

func newServices() services {
	return services{map[string]listing{}, map[string]mark{}, map[string]*roster.Reader{}}
}

func (s *services) putListed(key, service, address string, created int64) {
	_, hostPort, isURL := strings.Cut(address, "://")
	if isURL && !strings.HasPrefix(address, "unix") { // as its record and its mark have it
		address = hostPort
	}
	s.listings[key] = listing{place{service, strings.Clone(address)}, created}
}

// InstanceOf returns the instance that a key lists, if it is one.
func InstanceOf(k Key) (keylayout.Instance, bool) {
	return instanceOf(k, keylayout.RoleOf(k.Name, k.Value, k.Lease))
}

func instanceOf(k Key, role keylayout.Role) (keylayout.Instance, bool) {
	// A setting with a lease may be HOST:PORT.
	if role != keylayout.RoleInstance && (role != keylayout.RoleSetting || k.Lease == 0) {
		return keylayout.Instance{}, false
	}
	return keylayout.InstanceOf(k.Name, k.Value, k.Lease)
}

// IsOfService reports whether a key is a record, a drain mark or an instance.
func IsOfService(k Key) bool {
	role := keylayout.RoleOf(k.Name, k.Value, k.Lease)
	_, isInstance := instanceOf(k, role)
	return isInstance || role == keylayout.RoleRecord || role == keylayout.RoleMark
}

func (s *services) put(k Key, role keylayout.Role) {
	switch role {
	case keylayout.RoleRecord:
		s.putRecord(k)
	case keylayout.RoleMark:
		service, address, _ := keylayout.DrainedOf(k.Name)
		s.marks[k.Name] = mark{place: place{service, address}}
	default:
		if in, ok := instanceOf(k, role); ok {
			s.putListed(k.Name, in.Service, in.Addresses[0], k.Created)
		}
	}
}

func (s *services) putRecord(k Key) {
	service, _, _, ok := roster.ParseKey(k.Name)
	if !ok {
		return
	}
	if s.records[service] == nil {
		s.records[service] = &roster.Reader{Service: service}
	}
	s.records[service].Put(&mvccpb.KeyValue{Key: []byte(k.Name), Value: []byte(k.Value),
		Lease: k.Lease, CreateRevision: k.Created, ModRevision: k.Modified})
}

func (s *services) delete(key string) {
	delete(s.listings, key)
	delete(s.marks, key)
	service, _, _, _ := roster.ParseKey(key)
	if records := s.records[service]; records != nil {
		records.Delete(key)
		if records.IsEmpty() {
			delete(s.records, service)
		}
	}
}

// facts has the keys of one place.
type facts struct {
	key      string // of its listing
	listedAt int64
	mark     string
	isObeyed bool
	record   *roster.Entry
}

func (s *services) list() []Service {
	byName, states := map[string]map[string]*facts{}, map[string]roster.State{}
	at := func(p place) *facts {
		if byName[p.service] == nil {
			byName[p.service] = map[string]*facts{}
		}
		if byName[p.service][p.address] == nil {
			byName[p.service][p.address] = &facts{}
		}
		return byName[p.service][p.address]
	}
	for key, l := range s.listings {
		// After a quick restart, an address may have a key of each lease.
		f := at(l.place)
		if cmp.Or(cmp.Compare(l.created, f.listedAt), cmp.Compare(key, f.key)) > 0 {
			f.key, f.listedAt = key, l.created
		}
	}
	for key, m := range s.marks {
		f := at(m.place)
		f.mark, f.isObeyed = key, m.isObeyed
	}
	for name, records := range s.records {
		r := records.Roster(follow.Position{})
		for _, e := range r.Entries {
			at(place{name, e.Address}).record = e
		}
		states[name] = r.Observe()
		if states[name].Halt != nil && byName[name] == nil { // it would hold the next start
			byName[name] = map[string]*facts{}
		}
	}

	list := make([]Service, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list = append(list, serviceOf(name, byName[name], states[name]))
	}
	return list
}

func serviceOf(name string, places map[string]*facts, state roster.State) Service {
	s := Service{Name: name, Instances: make([]Instance, 0, len(places))}
	for _, address := range slices.Sorted(maps.Keys(places)) {
		f := places[address]
		r, isListed := f.record, f.key != ""
		runs := r != nil && r.Live()
		if r != nil && !runs && (f.listedAt > r.Modified || f.isObeyed) {
			r = nil // another program has the address now
		}
		if f.mark != "" && !isListed && !runs && !f.isObeyed {
			s.Marks = append(s.Marks, Mark{f.mark, address})
		}
		if r == nil && !isListed && !f.isObeyed {
			continue
		}

		in := Instance{Address: address, Listed: isListed, Key: f.key, Mark: f.mark,
			State: Registered}
		if r != nil {
			in.describe(r, state)
		} else if !isListed {
			in.State = Drained
		}
		s.Instances = append(s.Instances, in)
	}

	if state.ID != "" {
		s.Rollout = &Rollout{Stable: state.Stable, Target: state.Target, state: state}
	}
	if state.Halt != nil {
		s.Halt = &Halt{Halt: *state.Halt}
	}
	setRevisions(s.Instances)
	s.Instances = withoutReplaced(s.Instances)
	for _, in := range s.Instances {
		if in.Listed {
			s.Listed++
		}
		if in.Lost {
			s.Lost++
		}
		if in.Step == Held {
			s.Halt.Held++
		}
	}
	return s
}
