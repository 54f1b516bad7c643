package keylayout

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file writes instances in the layouts that instance.go reads.

const (
	dnsRoot = "/skydns/"
	// dnsSeconds is how long a resolver may keep an answer. A program that leaves the list has to
	// serve for longer than that.
	dnsSeconds = 1
)

// Announcement is an instance that a process writes.
type Announcement struct {
	Layout  Layout
	Service string // the keys without the part that names the instance
	Scheme  string // empty if the layout stores none
	Addr    string // HOST:PORT

	metadata map[string]string
	lease    int64
}

// Writable returns the names of the layouts that Announce takes. The first one is the default.
func Writable() (names []string) {
	for _, l := range layouts {
		if l.write != nil {
			names = append(names, strings.ToLower(l.name))
		}
	}
	return names
}

// Announce checks what a user has given. The address is HOST:PORT or SCHEME://HOST:PORT, and its
// host may be empty. A name with a slash is the whole prefix of the keys.
func Announce(layout, name, address string) (a Announcement, err error) {
	i := slices.IndexFunc(layouts, func(l Layout) bool {
		return l.write != nil && strings.EqualFold(l.name, layout)
	})
	if i < 0 {
		return a, fmt.Errorf("%q is no layout: choose one of %s", layout,
			strings.Join(Writable(), ", "))
	}
	a.Layout = layouts[i]
	if a.Service, err = a.Layout.serviceOf(name); err != nil {
		return a, err
	}
	a.Scheme, a.Addr, err = a.Layout.splitAddress(address)
	return a, err
}

// ServicesNamed returns the prefixes that a name of a service has in the layouts of Announce. The
// first one is the name itself.
func ServicesNamed(name string) []string {
	services := []string{name}
	for _, l := range layouts {
		service, err := l.serviceOf(name)
		if l.write != nil && err == nil && !slices.Contains(services, service) {
			services = append(services, service)
		}
	}
	return services
}

var (
	dnsName     = regexp.MustCompile(`^[\w-]+(\.[\w-]+)+\.?$`)
	traefikName = regexp.MustCompile(`^.+/http/services/[^/@]+$`)
)

func (l Layout) serviceOf(name string) (string, error) {
	service := strings.TrimSuffix(name, "/")
	switch {
	case service == "":
		return "", fmt.Errorf("%q is no name of a service: give one, such as web", name)
	case strings.Contains(name, "/"): // the user has chosen the root
	case l.name != CoreDNS:
		service = l.root + name
	case dnsName.MatchString(name):
		labels := strings.Split(strings.ToLower(strings.TrimSuffix(name, ".")), ".")
		slices.Reverse(labels)
		service = l.root + strings.Join(labels, "/")
	default:
		return "", fmt.Errorf("%q is no name for CoreDNS: give it with its zone, such as "+
			"web.example.local", name)
	}
	if l.name == CoreDNS && !strings.HasPrefix(service, "/") {
		return "", fmt.Errorf("%q is no prefix of CoreDNS: begin it with a slash", name)
	}
	if l.name == Traefik && !traefikName.MatchString(service) { // it would stop all its updates
		return "", fmt.Errorf("%q is no name for Traefik: give one without / and @, or "+
			"ROOT/http/services/NAME", name)
	}
	return service, nil
}

func (l Layout) splitAddress(address string) (scheme, addr string, _ error) {
	scheme, addr, hasScheme := strings.Cut(address, "://")
	switch {
	case !hasScheme && l.schemes == nil:
		scheme, addr = "", address
	case !hasScheme:
		scheme, addr = l.schemes[0], address
	case l.schemes == nil:
		return "", "", fmt.Errorf("the layout %s stores no scheme: give HOST:PORT instead of %q",
			l.name, address)
	case !slices.Contains(l.schemes, scheme):
		return "", "", fmt.Errorf("the layout %s has no scheme %q: choose one of %s", l.name,
			scheme, strings.Join(l.schemes, ", "))
	}
	host, port, _ := net.SplitHostPort(addr)
	complete := net.JoinHostPort(cmp.Or(host, "localhost"), port) // the caller fills in the host
	if strings.HasPrefix(port, "0") || strings.Contains(host, "%") || !isHostPort(complete) {
		return "", "", fmt.Errorf("%q is no address: give HOST:PORT, or :PORT for an address of "+
			"this machine", address)
	}
	return scheme, net.JoinHostPort(host, port), nil
}

// Record returns the key and the value of the instance.
func (a Announcement) Record(lease int64) (key, value string) {
	a.lease = lease
	below, fields := a.Layout.write(a)
	value, isText := fields.(string)
	if !isText {
		encoded, _ := json.Marshal(fields) // they are only strings and numbers
		value = string(encoded)
	}
	return a.Service + "/" + below, value
}

// MarkKey returns the key that drains the instance. It is empty for the layouts of others, whose
// readers would take the mark for an instance.
func (a Announcement) MarkKey() string {
	if a.Layout.name != Endpoints {
		return ""
	}
	key, _ := a.Record(0)
	return key + DrainSuffix
}

// name is what the framework calls the service.
func (a Announcement) name() string { return a.Service[strings.LastIndexByte(a.Service, '/')+1:] }

var notInLabel = regexp.MustCompile(`[^a-z0-9]`)

// id is the same after a restart, so the new key replaces the old one. It is also a label of DNS.
func (a Announcement) id() string {
	return strings.Trim(notInLabel.ReplaceAllString(strings.ToLower(a.Addr), "-"), "-")
}

func (a Announcement) url() string { return a.Scheme + "://" + a.Addr }

type object = map[string]any

// endpoint is the value of package naming/endpoints.
type endpoint struct {
	Op       int
	Addr     string
	Metadata any
}

// EndpointValue returns the value of an instance with metadata in the layout Endpoints.
func EndpointValue(addr string, metadata any) (string, error) {
	value, err := json.Marshal(endpoint{Addr: addr, Metadata: metadata})
	return string(value), err
}

// writeEndpoints puts the metadata into a string. The resolver of etcd's client 3.5.21 passes the
// field to gRPC, which compares it with ==. An object would make such a caller panic.
func writeEndpoints(a Announcement) (string, any) {
	if a.metadata == nil {
		return a.Addr, endpoint{Addr: a.Addr}
	}
	text, _ := json.Marshal(a.metadata) // a map of strings cannot fail
	return a.Addr, endpoint{Addr: a.Addr, Metadata: string(text)}
}

func writeKratos(a Announcement) (string, any) {
	value := object{"id": a.id(), "name": a.name(), "endpoints": []string{a.url()}}
	if a.metadata != nil {
		value["version"], value["metadata"] = a.metadata[metaVersion],
			a.metadataWithout(metaVersion)
	}
	return a.id(), value
}

func writeKitex(a Announcement) (string, any) {
	const defaultWeight = 10
	value := object{"network": "tcp", "address": a.Addr,
		"weight": cmp.Or(a.weight(), defaultWeight)}
	if a.metadata != nil {
		value["tags"] = a.metadataWithout(metaWeight)
	}
	return a.Addr, value
}

func writeGoMicro(a Announcement) (string, any) {
	metadata := a.metadataWithout(metaVersion)
	metadata[metaProtocol] = a.Scheme
	node := object{"id": a.id(), "address": a.Addr, "metadata": metadata}
	version := cmp.Or(a.metadata[metaVersion], "latest")
	return a.id(), object{"name": a.name(), "version": version, "nodes": []object{node}}
}

func writeTraefik(a Announcement) (string, any) {
	return "loadbalancer/servers/" + a.id() + "/url", a.url()
}

func writeCoreDNS(a Announcement) (string, any) {
	host, port, _ := net.SplitHostPort(a.Addr)
	number, _ := strconv.Atoi(port) // Announce has checked it
	value := object{"host": host, "port": number, "ttl": dnsSeconds}
	if a.weight() > 0 {
		value["weight"] = a.weight()
	}
	return a.id(), value
}

func writeGoZero(a Announcement) (string, any) { return strconv.FormatInt(a.lease, 10), a.Addr }
