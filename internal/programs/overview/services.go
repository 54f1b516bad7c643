package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// Service has all that is known under one name.
type Service struct {
	Name      string     `json:"name"`
	Instances []Instance `json:"instances"` // in the order of their addresses
	Listed    int        `json:"listed"`    // instances that callers find
	Lost      int        `json:"lost"`
	// Marks are the drain marks that fit no running instance. But the keys do not tell of a drained
	// instance without a record: only the members know that it watches its mark. See PutMark.
	Marks []Mark `json:"marks,omitempty"`
	Halt  *Halt  `json:"halt,omitempty"` // nil unless a rollout has halted
}

// Mark is a key that drains an address.
type Mark struct {
	Key     string `json:"key"`
	Address string `json:"address"`
}

// Halt is the failure that keeps instances from the newest settings.
type Halt struct {
	Revision int64  `json:"revision"` // of the settings that have failed
	Instance string `json:"instance"` // the address at which they have
	Machine  string `json:"machine"`
	Cause    string `json:"cause"`
	Held     int    `json:"held"` // instances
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
		problems = append(problems, Problem{Kind: RolloutHalted, Name: s.Name, Count: h.Held,
			Text: words.Shown(fmt.Sprintf("The rollout of %s has halted: the settings of revision "+
				"%d have failed at %s on %s: %s.", s.Name, h.Revision, h.Instance, h.Machine,
				h.Cause)),
			Advice: "Correct the settings, or undo the change."})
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

type record struct {
	roster.Entry // without Alive
	service      string
	created      int64
	modified     int64
}

// services has its maps by key.
type services struct {
	listings map[string]listing
	marks    map[string]mark
	records  map[string]*record
	alive    map[string]struct{}
}

func newServices() services {
	return services{map[string]listing{}, map[string]mark{}, map[string]*record{},
		map[string]struct{}{}}
}

// PutListed is Put for the key of an instance that a member has recognised already.
func (v *View) PutListed(key, service, address string, created int64) {
	v.services.putListed(key, service, address, created)
}

// PutMark is Put for a drain mark of which a member knows whether an instance obeys it.
func (v *View) PutMark(key string, isObeyed bool) {
	if service, address, ok := keylayout.DrainedOf(key); ok {
		v.services.marks[key] = mark{place{service, address}, isObeyed}
	}
}

func (s *services) putListed(key, service, address string, created int64) {
	_, hostPort, isURL := strings.Cut(address, "://")
	if isURL && !strings.HasPrefix(address, "unix") { // as its record and its mark have it
		address = hostPort
	}
	s.listings[key] = listing{place{service, strings.Clone(address)}, created}
}

func (s *services) put(k Key, role keylayout.Role) {
	switch role {
	case keylayout.RoleRecord:
		s.putRecord(k)
	case keylayout.RoleMark:
		service, address, _ := keylayout.DrainedOf(k.Name)
		s.marks[k.Name] = mark{place: place{service, address}}
	case keylayout.RoleInstance, keylayout.RoleSetting:
		if role == keylayout.RoleSetting && k.Lease == 0 { // with one, it may be HOST:PORT
			return
		}
		if in, ok := keylayout.InstanceOf(k.Name, k.Value, k.Lease); ok {
			s.putListed(k.Name, in.Service, in.Addresses[0], k.Created)
		}
	}
}

func (s *services) putRecord(k Key) {
	service, address, isAlive, ok := roster.ParseKey(k.Name)
	switch {
	case !ok:
	case isAlive:
		s.alive[k.Name] = struct{}{}
	default:
		r := &record{service: service, created: k.Created, modified: k.Modified}
		r.Address = address
		r.Record, r.Unreadable = roster.Decode([]byte(k.Value))
		s.records[k.Name] = r
	}
}

func (s *services) delete(key string) {
	delete(s.listings, key)
	delete(s.marks, key)
	delete(s.records, key)
	delete(s.alive, key)
}

// facts has the keys of one place.
type facts struct {
	key      string // of its listing
	listedAt int64
	mark     string
	isObeyed bool
	record   *record // a copy, with Alive
}

func (s *services) list() []Service {
	byName := map[string]map[string]*facts{}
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
	for key, stored := range s.records {
		r := *stored
		_, r.Alive = s.alive[key+roster.AliveSuffix]
		at(place{r.service, r.Address}).record = &r
	}

	list := make([]Service, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list = append(list, serviceOf(name, byName[name]))
	}
	return list
}

func serviceOf(name string, places map[string]*facts) Service {
	s := Service{Name: name, Instances: make([]Instance, 0, len(places))}
	var records []*record // beside the instances; nil for one without
	for _, address := range slices.Sorted(maps.Keys(places)) {
		f := places[address]
		r, isListed := f.record, f.key != ""
		runs := r != nil && r.Live()
		if r != nil && !runs && (f.listedAt > r.modified || f.isObeyed) {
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
			in.describe(&r.Entry)
			s.noteHalt(&r.Entry)
		} else if !isListed {
			in.State = Drained
		}
		s.Instances, records = append(s.Instances, in), append(records, r)
	}

	setRevisions(s.Instances, records)
	excuseReplaced(s.Instances, records)
	for _, in := range s.Instances {
		if in.Listed {
			s.Listed++
		}
		if in.Lost {
			s.Lost++
		}
	}
	return s
}

// noteHalt takes the word of the instances: each one judges the rollout with the newest settings,
// which the view does not have.
func (s *Service) noteHalt(e *roster.Entry) {
	var f *roster.Failure
	switch {
	case !e.Live():
	case e.Step == roster.Held:
		f = cmp.Or(e.Halt, e.Failure)
	case e.State == roster.Unhealthy && e.Failure != nil && !e.Failure.Excused &&
		e.Failure.Concerns(e.Wants): // the old settings have not helped
		f = e.Failure
	}
	if f == nil {
		return
	}
	if s.Halt == nil {
		s.Halt = &Halt{Revision: f.Settings.Revision, Instance: f.Instance, Machine: f.Machine,
			Cause: f.Cause}
	}
	s.Halt.Held++
}

// setRevisions gives equal settings their lowest revision. A stamp has that of a read, so two
// instances that have started one after the other would seem to differ.
func setRevisions(instances []Instance, records []*record) {
	ids := make([][2]string, len(records))
	lowest := map[string]int64{}
	for i, r := range records {
		if r == nil {
			continue
		}
		for j, stamp := range []*roster.Stamp{r.Runs, r.Wants} {
			if stamp == nil || len(stamp.Layers) == 0 {
				continue
			}
			var id strings.Builder
			for _, l := range stamp.Layers {
				id.WriteString(l.Prefix + "\x00" + l.ID + "\x00")
			}
			ids[i][j] = id.String()
			lowest[ids[i][j]] = min(stamp.Revision, cmp.Or(lowest[ids[i][j]], stamp.Revision))
		}
	}
	for i, id := range ids {
		instances[i].Settings = lowest[id[0]]
		if id[1] != id[0] && records[i].Live() {
			instances[i].Wants = lowest[id[1]]
		}
	}
}

// excuseReplaced takes each healthy instance that has come after a crash for the successor of one.
// Containers come back with another address. One that has vanished stays lost: no key tells when it
// did, so each instance that has started after it would excuse it.
func excuseReplaced(instances []Instance, records []*record) {
	var crashed []int
	var arrivals []int64
	for i, in := range instances {
		switch {
		case in.Lost && records[i].State == roster.Ended:
			crashed = append(crashed, i)
		case in.State == Healthy:
			arrivals = append(arrivals, records[i].created)
		}
	}
	slices.SortStableFunc(crashed, func(a, b int) int {
		return cmp.Compare(records[a].modified, records[b].modified)
	})
	slices.Sort(arrivals)
	for _, arrival := range arrivals {
		if len(crashed) > 0 && arrival > records[crashed[0]].modified {
			instances[crashed[0]].Lost, crashed = false, crashed[1:]
		}
	}
}
