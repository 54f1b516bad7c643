package overview

import (
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Listing is what callers find of an instance, and its lease.
type Listing struct {
	Addresses []string          `json:"addresses"`
	Layout    string            `json:"layout"`
	Metadata  map[string]string `json:"metadata,omitempty"`
	Lease     int64             `json:"lease,string,omitzero"`
	TTL       int64             `json:"ttl,string,omitzero"`  // seconds
	Left      int64             `json:"left,string,omitzero"` // milliseconds
	Owner     string            `json:"owner,omitempty"`      // who has renewed the lease
}

// KeyReader calls each for the keys of a range, at the revision of a page. At another one, an
// instance that just starts would seem to be unlisted.
type KeyReader func(r wire.Range, each func(Key)) error

// OfPage returns the services of a page of the call Services, and those that have only records.
// asked is the range of that call. With an error, the report still has what the page tells.
func OfPage(page *inspectpb.GroupsPage, asked wire.Range, read KeyReader) (*Report, error) {
	v := New()
	readWhole, err := v.readBeside(page, asked, read)
	if err != nil {
		// An instance would seem to have vanished, if its second key lacks.
		v, readWhole = New(), nil
	}
	groups, listings := map[string]*inspectpb.Group{}, map[string]*Listing{}
	drainable := map[string]bool{}
	for _, g := range page.Groups {
		groups[string(g.Name)] = g
		for _, p := range g.Participants {
			if len(p.Addresses) > 0 {
				v.services.putListed(string(p.Key), string(g.Name), p.Addresses[0],
					p.CreateRevision)
				listings[string(p.Key)] = &Listing{p.Addresses, p.Layout, p.Metadata, p.Lease,
					p.Ttl,
					p.Left, p.Owner}
				drainable[string(p.Key)] = p.Drainable
			}
		}
		for _, m := range g.Drained {
			if service, address, ok := keylayout.DrainedOf(string(m.Key)); ok {
				v.services.marks[string(m.Key)] = mark{place{service, address}, m.Drainable}
			}
		}
	}

	report := v.At(time.Time{}) // only jobs and queues depend on the time
	for i := range report.Services {
		s := &report.Services[i]
		for j := range s.Instances {
			in := &s.Instances[j]
			in.Listing, in.Drainable = listings[in.Key], drainable[in.Key]
		}
		g := groups[s.Name]
		s.Ambiguous = g.GetAmbiguous()
		if !readWhole[s.Name] {
			s.Omitted = int(g.GetCount()) - len(g.GetParticipants())
		}
	}
	return report, err
}

// readBeside reads the records. If the page has no room for all instances of such a service, it
// also reads those, which must not seem to be unlisted. It returns the names of these services.
func (v *View) readBeside(
	page *inspectpb.GroupsPage, asked wire.Range, read KeyReader,
) (readWhole map[string]bool, _ error) {
	records := wire.Range{Lo: keylayout.RecordRoot + asked.Lo, Hi: keylayout.RecordRoot + asked.Hi}
	if asked.Hi == "" {
		records.Hi = RecordRange("").Hi
	}
	readWhole = map[string]bool{}
	err := read(records, func(k Key) {
		if service, _, _, ok := roster.ParseKey(k.Name); ok {
			readWhole[service] = page.More
			v.Put(k)
		}
	})
	if err != nil {
		return nil, err
	}
	for _, g := range page.Groups {
		if _, hasRecords := readWhole[string(g.Name)]; hasRecords {
			readWhole[string(g.Name)] = g.Count > int64(len(g.Participants))
		}
	}
	for service, lacksRoom := range readWhole {
		if !lacksRoom {
			continue
		}
		err := read(wire.Prefix(service+"/"), func(k Key) {
			role := keylayout.RoleOf(k.Name, k.Value, k.Lease)
			if role == keylayout.RoleInstance || role == keylayout.RoleMark {
				v.Put(k)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return readWhole, nil
}
