package keylayout

import (
	"encoding/json"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// This file finds instances of services, to show them to people. InQueue must not use it: clients
// of all releases have to agree on who blocks a lock.

// The names of the layouts.
const (
	Endpoints = "endpoints"
	Kratos    = "Kratos"
	Kitex     = "Kitex"
	GoMicro   = "go-micro"
	Traefik   = "Traefik"
	CoreDNS   = "CoreDNS"
	GoZero    = "go-zero"
	HostPort  = "host:port"
)

// Instance is what a key says about one instance of a service.
type Instance struct {
	Layout    string
	Service   string // the key without the part that names the instance
	Addresses []string
	Metadata  map[string]string
}

// Layout is the form in which one registry stores its instances.
type Layout struct {
	name string
	read func(entry) (addresses []string, metadata map[string]string)
	// write returns the key below the service, and the value. It is nil if cairn only reads.
	write func(Announcement) (below string, value any)
	// root comes before the name of a service, unless the user has chosen another one.
	root string
	// schemes are those that the value can hold. The first one is the default.
	schemes []string
}

// layouts has a row for each registry. The first one that reads a key wins. The rows read a key
// with any root, because users can choose it in each framework.
var layouts = []Layout{
	{Endpoints, readEndpoints, writeEndpoints, "", nil},
	{Kratos, readKratos, writeKratos, "/microservices/",
		[]string{"grpc", "grpcs", "http", "https"}},
	{Kitex, readKitex, writeKitex, "kitex/registry-etcd/", nil},
	{GoMicro, readGoMicro, writeGoMicro, "/micro/registry/", []string{"grpc", "http"}},
	{Traefik, readTraefik, writeTraefik, "traefik/http/services/", []string{"http", "https", "h2c"}},
	{CoreDNS, readCoreDNS, writeCoreDNS, dnsRoot, nil},
	{GoZero, readGoZero, writeGoZero, "", nil},
	{HostPort, readHostPort, nil, "", nil}, // NAME/ID, also of go-zero if the user has set the ID
}

// entry is a key, with the fields that any layout has in its value.
type entry struct {
	key    string
	value  string
	lease  int64
	fields struct {
		Addr      json.RawMessage
		Address   json.RawMessage
		Endpoints json.RawMessage
		Host      json.RawMessage
		ID        json.RawMessage
		Metadata  json.RawMessage
		Nodes     json.RawMessage
		Port      json.RawMessage
		TTL       json.RawMessage
		Tags      json.RawMessage
		Version   json.RawMessage
		Weight    json.RawMessage
	}
}

// InstanceOf recognises an instance in any of the known layouts.
func InstanceOf(key, value string, lease int64) (_ Instance, ok bool) {
	e := entry{key: key, value: value, lease: lease}
	if strings.HasPrefix(strings.TrimSpace(value), "{") &&
		json.Unmarshal([]byte(value), &e.fields) != nil {
		return Instance{}, false
	}
	for _, layout := range layouts {
		if addresses, metadata := layout.read(e); len(addresses) > 0 {
			service, ok := ServiceOf(key, addresses[0])
			if layout.name == Traefik { // its keys have several parts below the service
				service = traefikKey.FindStringSubmatch(key)[1]
			}
			return Instance{layout.name, service, addresses, metadata}, ok
		}
	}
	return Instance{}, false
}

func readEndpoints(e entry) ([]string, map[string]string) {
	address := decoded[string](e.fields.Addr)
	if address == "" {
		return nil, nil
	}
	inString := json.RawMessage(decoded[string](e.fields.Metadata)) // see writeEndpoints
	if decoded[map[string]json.RawMessage](inString) != nil {
		return []string{address}, flatten(inString)
	}
	return []string{address}, flatten(e.fields.Metadata)
}

func readKratos(e entry) ([]string, map[string]string) {
	if !e.endsWith(decoded[string](e.fields.ID)) {
		return nil, nil
	}
	metadata := flatten(e.fields.Metadata)
	addMissing(metadata, "version", e.fields.Version)
	return decoded[[]string](e.fields.Endpoints), metadata
}

func readKitex(e entry) ([]string, map[string]string) {
	address := decoded[string](e.fields.Address)
	if !e.endsWith(address) || e.fields.Weight == nil {
		return nil, nil
	}
	metadata := flatten(e.fields.Tags)
	addMissing(metadata, "weight", e.fields.Weight)
	return []string{address}, metadata
}

// readGoMicro takes the only node: go-micro writes a key for each one.
func readGoMicro(e entry) ([]string, map[string]string) {
	nodes := decoded[[]struct {
		ID       string
		Address  string
		Metadata json.RawMessage
	}](e.fields.Nodes)
	if len(nodes) != 1 || nodes[0].Address == "" ||
		!e.endsWith(strings.ReplaceAll(nodes[0].ID, "/", "-")) {
		return nil, nil
	}
	metadata := flatten(nodes[0].Metadata)
	addMissing(metadata, "version", e.fields.Version)
	return []string{nodes[0].Address}, metadata
}

// traefikKey matches the key of a server. Traefik ignores the case of its options.
var traefikKey = regexp.MustCompile(
	`(?is)^(.*/http/services/[^/]+)/loadbalancer/servers/[^/]+/url$`)

func readTraefik(e entry) ([]string, map[string]string) {
	if !strings.Contains(e.value, "://") || !traefikKey.MatchString(e.key) {
		return nil, nil
	}
	return []string{strings.ToValidUTF8(e.value, "\ufffd")}, nil
}

// readCoreDNS needs more than a host and a port, because many settings have these two fields.
func readCoreDNS(e entry) ([]string, map[string]string) {
	host, port := decoded[string](e.fields.Host), decoded[uint16](e.fields.Port)
	withOwnRoot := e.lease != 0 && strings.HasPrefix(e.key, "/") && port != 0 && e.fields.TTL != nil
	address := net.JoinHostPort(host, strconv.Itoa(int(port)))
	var metadata map[string]string
	if e.fields.Weight != nil {
		metadata = map[string]string{metaWeight: textOf(e.fields.Weight)}
	}
	switch {
	case !isHostPort(address), !withOwnRoot && !strings.HasPrefix(e.key, dnsRoot):
		return nil, nil
	case port == 0:
		return []string{host}, metadata
	}
	return []string{address}, metadata
}

func readGoZero(e entry) ([]string, map[string]string) {
	if !e.endsWith(strconv.FormatInt(e.lease, 10)) {
		return nil, nil
	}
	return readHostPort(e)
}

// readHostPort needs a lease: without one, such a key is a setting.
func readHostPort(e entry) ([]string, map[string]string) {
	if e.lease == 0 || !isHostPort(e.value) {
		return nil, nil
	}
	return []string{e.value}, nil
}

func (e entry) endsWith(id string) bool { return id != "" && strings.HasSuffix(e.key, "/"+id) }

// hostName needs a letter, so that 12:30 is no address.
var hostName = regexp.MustCompile(`^[\w.-]*[a-zA-Z][\w.-]*$`)

func isHostPort(text string) bool {
	const longest = len("[]:65535") + 255
	if len(text) > longest {
		return false
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return false
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return false
	}
	_, notIP := netip.ParseAddr(host)
	return notIP == nil || hostName.MatchString(host)
}

// DrainedOf recognises the mark NAME/ADDRESS/drained of package registry.
func DrainedOf(key string) (service, address string, ok bool) {
	instance, ok := strings.CutSuffix(key, DrainSuffix)
	if !ok {
		return "", "", false
	}
	if service, socket, ok := strings.Cut(instance, "/unix:"); ok {
		return service, "unix:" + socket, true
	}
	i := strings.LastIndexByte(instance, '/')
	if _, _, err := net.SplitHostPort(instance[i+1:]); i < 0 || err != nil {
		return "", "", false
	}
	return instance[:i], instance[i+1:], true
}

// decoded returns the zero value for a field that is missing, or has another type.
func decoded[T any](field json.RawMessage) T {
	var value, zero T
	if field == nil || json.Unmarshal(field, &value) != nil {
		return zero
	}
	return value
}

// flatten returns the fields of an object as texts. Any other value gets the name "metadata".
func flatten(raw json.RawMessage) map[string]string {
	flat := map[string]string{}
	fields := decoded[map[string]json.RawMessage](raw)
	if fields == nil {
		addMissing(flat, "metadata", raw)
	}
	for name, value := range fields {
		flat[name] = textOf(value)
	}
	return flat
}

func addMissing(metadata map[string]string, name string, value json.RawMessage) {
	if _, has := metadata[name]; !has && textOf(value) != "" {
		metadata[name] = textOf(value)
	}
}

// textOf returns a string without its quotes, null as "", and other values as they are written.
func textOf(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return strings.ToValidUTF8(string(value), "\ufffd")
	}
	return text
}
