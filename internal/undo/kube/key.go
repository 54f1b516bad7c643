// Package kube reads the keys and values that the API server of Kubernetes stores. It knows only
// the few fields that cairn's commands need, so the program contains no module of Kubernetes.
package kube

import (
	"regexp"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// Root is the --etcd-prefix of an API server, with a slash at its end.
type Root string

// DefaultRoot is the usual one.
const DefaultRoot Root = "/registry/"

// OpenShiftRoot is that of OpenShift, whose own kinds are below a second prefix. The folder of such
// a kind begins with that prefix, so one Root covers both.
const OpenShiftRoot Root = "/kubernetes.io/"

// OpenShiftKinds is the second prefix of OpenShiftRoot.
const OpenShiftKinds = "/openshift.io/"

// Span returns a prefix of all keys of a root.
func (r Root) Span() string {
	if r == OpenShiftRoot {
		return "/"
	}
	return string(r)
}

// RootOf takes a prefix with or without its last slash.
func RootOf(prefix string) Root { return Root(strings.TrimSuffix(prefix, "/") + "/") }

// Key is the place of an object: ROOT[GROUP/]RESOURCE/[NAMESPACE/]NAME.
type Key struct {
	Folder    string // [GROUP/]RESOURCE; empty if the key has no such form
	Namespace string
	Name      string
}

// IsGroup reports whether a folder directly below the root has resources, and no objects.
func IsGroup(folder string) bool { return folder == "services" || strings.Contains(folder, ".") }

// Parse splits a key.
func (r Root) Parse(key string) Key {
	rest, ok := strings.CutPrefix(key, string(r))
	second := r == OpenShiftRoot && strings.HasPrefix(key, OpenShiftKinds)
	if second {
		rest, ok = key[len(OpenShiftKinds):], true
	}
	parts := strings.SplitN(rest, "/", 5)
	if len(parts) > 1 && (IsGroup(parts[0]) || second && parts[0] == "oauth") {
		parts[1] = parts[0] + "/" + parts[1]
		parts = parts[1:]
	}
	if second {
		parts[0] = OpenShiftKinds + parts[0]
	}
	switch {
	case ok && len(parts) == 2:
		return Key{Folder: parts[0], Name: parts[1]}
	case ok && len(parts) == 3:
		return Key{parts[0], parts[1], parts[2]}
	}
	return Key{}
}

// Key joins the parts of a key.
func (r Root) Key(parts ...string) string {
	key := strings.Join(parts, "/")
	if strings.HasPrefix(key, OpenShiftKinds) {
		return key
	}
	return string(r) + key
}

// IsNamespace reports whether the object is a namespace.
func (k Key) IsNamespace() bool { return k.Folder == Namespaces && k.Namespace == "" }

// HoldsObjects reports whether the object is a namespace or a CRD.
func (k Key) HoldsObjects() bool { return k.IsNamespace() || k.Folder == Definitions }

// In reports whether the object is a namespace, or is in it.
func (k Key) In(namespace string) bool {
	return k.Namespace == namespace || k.IsNamespace() && k.Name == namespace
}

// IsNoise reports whether the object is an Event or a Lease. They make most writes of a cluster.
func (k Key) IsNoise() bool { return k.Kind().Author == Heartbeats }

// Resource returns the name of the kind for kubectl, such as "widgets.example.com".
func (k Key) Resource() string {
	name, second := strings.CutPrefix(k.Folder, OpenShiftKinds)
	if kind := k.Kind(); kind.Name != "" && !strings.Contains(name, ".") {
		return kind.Plural()
	}
	if second {
		name = strings.Replace(name, "oauth/", "oauth", 1)
	}
	if group, resource, ok := strings.Cut(name, "/"); ok {
		name = resource + "." + group
	}
	return name
}

// String names the object as kubectl does.
func (k Key) String() string { return k.Resource() + "/" + k.Name }

// Located is String with the namespace, if there is one.
func (k Key) Located() string {
	if k.Namespace == "" {
		return k.String()
	}
	return k.String() + " in " + k.Namespace
}

var label = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
})

// ValidNamespace reports whether a namespace can have a name.
func ValidNamespace(name string) bool { return label().MatchString(name) }

// Arguments names objects on a command line. They share their namespace, if they have one.
func Arguments(objects ...Key) string {
	var names []string
	namespace := ""
	for _, k := range objects {
		names = append(names, words.ShellWord(k.String()))
		if k.Namespace != "" {
			namespace = " -n " + words.ShellWord(k.Namespace)
		}
	}
	return strings.Join(names, " ") + namespace
}

// Flag returns what `cairn kube` needs to choose a root. It would prefer the usual one.
func (r Root) Flag() string {
	if r == DefaultRoot {
		return ""
	}
	return " --etcd-prefix " + words.ShellWord(string(r))
}
