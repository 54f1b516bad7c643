package confd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Instance is an element of the result of the function service.
type Instance struct {
	Address   string   // the first address; HOST:PORT also if the layout has a URL
	Host      string   // of Address; empty if it has another form, such as that of a Unix socket
	Port      string   // as Host
	Addresses []string // as the instance has registered them
	// Metadata has only the fields whose name and value are plain words.
	Metadata map[string]string

	raw      map[string]string
	revision int64
}

// String lets a template print an instance.
func (i Instance) String() string { return i.Address }

// RawMetadata has all fields. The template has to quote them for the language of its file.
func (i Instance) RawMetadata() map[string]string { return i.raw }

// Service is an element of the result of the function services.
type Service struct {
	Name      string
	Instances []Instance
}

// IsInstance reports whether a key can be in the result of the function service. With inFolder, it
// does so for the function services, which has all services below the name.
func IsInstance(kv *client.KeyValue, name string, inFolder bool) bool {
	found, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease)
	malformed := func(address string) bool {
		_, ok := parseAddress(address)
		return !ok
	}
	wanted := found.Service == name
	if inFolder {
		wanted = ok && !hasOtherRole(kv)
	}
	return ok && wanted && !slices.ContainsFunc(found.Addresses, malformed)
}

// hasOtherRole finds the keys that only look like instances, such as a candidate with its address.
func hasOtherRole(kv *client.KeyValue) bool {
	role := keylayout.RoleOf(string(kv.Key), string(kv.Value), kv.Lease)
	return role != keylayout.RoleInstance && role != keylayout.RoleSetting
}

// services has the functions service and services, for one run of a template.
type services struct {
	source       Source
	usesMetadata bool            // otherwise a field that is left out needs no warning
	warnings     map[string]bool // a template may ask for a service many times
}

func (s *services) warn(kv *client.KeyValue, format string, args ...any) {
	s.warnings[fmt.Sprintf("the instance %q ", kv.Key)+fmt.Sprintf(format, args...)] = true
}

// instanceOf leaves out what could add text in the language of the file.
func (s *services) instanceOf(kv *client.KeyValue, found keylayout.Instance) (in Instance, _ bool) {
	for _, address := range slices.Backward(found.Addresses) {
		var ok bool
		if in, ok = parseAddress(address); !ok {
			s.warn(kv, "is left out: its address %.80q is not HOST:PORT, a URL or unix:PATH", address)
			return in, false
		}
	}
	in.Addresses, in.raw, in.revision = found.Addresses, found.Metadata, kv.ModRevision
	in.Metadata = maps.Clone(found.Metadata)
	for name, value := range found.Metadata {
		if plainWord().MatchString(name) && plainWord().MatchString(value) {
			continue
		}
		delete(in.Metadata, name)
		if s.usesMetadata {
			s.warn(kv, "has the field %.80q only in .RawMetadata, because it is no plain word", name)
		}
	}
	return in, true
}

// instancesOf returns the instances in the order of their addresses. The name is the one that
// "cairn services" shows, so the prefix of a resource does not apply.
func (s *services) instancesOf(ctx context.Context, name string) (all []Instance, _ error) {
	name = strings.TrimSuffix(name, "/")
	if name == "" {
		return nil, errors.New("the name of the service is empty")
	}
	kvs, err := s.source.Below(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, kv := range kvs {
		found, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease)
		if !ok || found.Service != name {
			continue
		}
		if in, ok := s.instanceOf(kv, found); ok {
			all = append(all, in)
		}
	}
	return byAddress(all), nil
}

// servicesIn returns the services below a folder, or all, in the order of their names. As for
// "cairn services", one of the instances needs a lease: settings may look like instances, too.
func (s *services) servicesIn(ctx context.Context, folders []string) (all []Service, _ error) {
	if len(folders) > 1 {
		return nil, errors.New("give services one prefix, or none")
	}
	kvs, err := s.source.Services(ctx, cmp.Or(folders...))
	if err != nil {
		return nil, err
	}
	found, live := map[*client.KeyValue]keylayout.Instance{}, map[string]bool{}
	for _, kv := range kvs {
		in, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease)
		if ok && !hasOtherRole(kv) {
			found[kv], live[in.Service] = in, live[in.Service] || kv.Lease != 0
		}
	}
	named := map[string][]Instance{}
	for _, kv := range kvs {
		name := found[kv].Service
		switch _, ok := found[kv]; {
		case !ok || !live[name]:
		case !plainWord().MatchString(name):
			s.warn(kv, "is left out: the name of its service is no plain word")
		default:
			if in, ok := s.instanceOf(kv, found[kv]); ok {
				named[name] = append(named[name], in)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		all = append(all, Service{name, byAddress(named[name])})
	}
	return all, nil
}

func byAddress(all []Instance) []Instance {
	// After a crash, a process may register beside the key of the old one. The newer one counts.
	slices.SortFunc(all, func(a, b Instance) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(b.revision, a.revision))
	})
	return slices.CompactFunc(all, func(a, b Instance) bool { return a.Address == b.Address })
}
