package intent

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// ownManagers are the programs of Kubernetes, as managedFields names them.
var ownManagers = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet",
	"cloud-controller-manager", "clusterrole-aggregation-controller", "k3s",
	"api-priority-and-fairness-config-producer-v1", "api-priority-and-fairness-config-consumer-v1"}

// ownAnnotations begin the names of the notes that controllers keep in the objects of users.
var ownAnnotations = []string{"deployment.kubernetes.io/", "pv.kubernetes.io/",
	"volume.kubernetes.io/", "control-plane.alpha.kubernetes.io/leader",
	"autoscaling.alpha.kubernetes.io/conditions", "autoscaling.alpha.kubernetes.io/current-metrics"}

// MaxDecoded is the size of the largest object that a member decodes whole. The fields can take
// hundreds of times as much memory as their bytes.
const MaxDecoded = 256 << 10

// decode returns nil for a value whose fields are not known.
func decode(value []byte) manifest.Object {
	if len(kube.Expand(value)) > MaxDecoded {
		return nil
	}
	fields, _ := manifest.Decode(value)
	return fields
}

// IsOwn reports whether Kubernetes creates, changes and deletes an object by itself.
func IsOwn(k kube.Key, o kube.Object, value []byte) bool {
	switch k.Folder {
	case kube.APIServices:
		labels := decode(value).Map("metadata", "labels")
		return labels["kube-aggregator.kubernetes.io/automanaged"] != nil
	case kube.Endpoints:
		return allOwn(writersOf(decode(value)))
	case kube.ConfigMaps:
		return k.Name == "kube-root-ca.crt"
	case kube.Secrets:
		return k.Namespace == "kube-system" && strings.HasPrefix(k.Name, "bootstrap-token-")
	case kube.Jobs:
		return o.Controlled() || o.Finished() && o.Expires()
	}
	return k.Kind().Author != kube.People || (o.Controlled() && k.Kind().Remade != kube.NotRemade)
}

// writer is an entry of managedFields. Its time moves when its manager sets a field.
type writer struct {
	manager     string
	subresource string
	time        string
	size        int // of its list of fields
	setsOwner   bool
}

func writersOf(o manifest.Object) (all []writer) {
	entries, _ := o.Map("metadata")["managedFields"].([]any)
	for _, entry := range entries {
		fields, _ := entry.(map[string]any)
		all = append(all, writerOf(fields))
	}
	return all
}

func writerOf(entry manifest.Object) (w writer) {
	w.manager, _ = entry["manager"].(string)
	w.subresource, _ = entry["subresource"].(string)
	w.time, _ = entry["time"].(string)
	w.size = len(manifest.Object{"": entry["fieldsV1"]}.JSON())
	w.setsOwner = entry.Map("fieldsV1", "f:metadata")["f:ownerReferences"] != nil
	return w
}

func (w writer) isOwn() bool { return slices.Contains(ownManagers, w.manager) }

// addsNothingTo also looks at the fields, because a second write may have the same time.
func (w writer) addsNothingTo(old writer) bool {
	w.size, w.setsOwner = max(w.size, old.size), old.setsOwner
	return w == old
}

// sharedManager matches the names that people have, too: those of tools and of client libraries.
var sharedManager = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(
		`^(kubectl.*|oc|helm|curl|Mozilla|Go-http-client|OpenAPI-Generator|unknown|)$`)
})

// operatorsAmong returns the managers that report the status of an object, or have given it its
// controller.
func operatorsAmong(writers []writer, controlled bool) (managers []string) {
	for _, w := range writers {
		operates := w.subresource == "status" || (controlled && w.setsOwner)
		if operates && !sharedManager().MatchString(w.manager) {
			managers = append(managers, w.manager)
		}
	}
	return managers
}

func allOwn(writers []writer, operators ...string) bool {
	foreign := func(w writer) bool { return !w.isOwn() && !slices.Contains(operators, w.manager) }
	return len(writers) > 0 && !slices.ContainsFunc(writers, foreign)
}

// Content returns an object without its status and the notes of controllers, or nil.
func Content(value []byte) manifest.Object { return dropStatus(decode(value)) }

func dropStatus(o manifest.Object) manifest.Object {
	metadata, annotations := o.Map("metadata"), o.Map("metadata", "annotations")
	delete(o, "status")
	delete(metadata, "managedFields")
	delete(metadata, "generation")
	maps.DeleteFunc(annotations, func(name string, _ any) bool {
		begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		return slices.ContainsFunc(ownAnnotations, begins)
	})
	if len(annotations) == 0 {
		delete(metadata, "annotations")
	}
	return o
}

// OnlyStatusDiffers reports whether a write has left the Content of an object as it was.
func OnlyStatusDiffers(key string, before, after []byte) bool {
	if root := RootOf(key, after); root == "" || root.Parse(key).IsNoise() {
		return false
	}
	old := Content(before)
	return old != nil && reflect.DeepEqual(old, Content(after))
}

// isStatusOfCustomResource is a fast path for the most frequent large writes: those of operators.
// The generation counts all changes outside of metadata and status.
func isStatusOfCustomResource(before, after []byte) bool {
	var old, now struct {
		Metadata struct {
			Generation        int64
			DeletionTimestamp string
			Labels            json.RawMessage
			Annotations       json.RawMessage
		}
		Spec json.RawMessage // a write below the API server keeps the generation
	}
	return json.Unmarshal(before, &old) == nil && old.Metadata.Generation > 0 && old.Spec != nil &&
		old.Metadata.DeletionTimestamp == "" && json.Unmarshal(after, &now) == nil &&
		reflect.DeepEqual(old, now)
}

// isOwnWrite reports whether Kubernetes has written an object that users may write, too. In doubt
// it says no, so that no mistake is hidden.
func isOwnWrite(k kube.Key, before, after []byte) bool {
	old, now := decode(before), decode(after)
	oldWriters, writers := writersOf(old), writersOf(now)
	if before == nil {
		// An object without fields has no managers.
		return allOwn(writers) || (k.Folder == kube.ServiceAccounts && k.Name == "default")
	}
	if old == nil || now == nil {
		return false
	}
	autoscaled := slices.ContainsFunc(writers, func(w writer) bool {
		return w.isOwn() && w.subresource == "scale"
	})
	// An operator can make a spec again, but not the data that it has overwritten in a Secret.
	operators := operatorsAmong(writers, now["spec"] != nil && kube.Decode(before).Controlled())
	newWriters := slices.DeleteFunc(writers, func(w writer) bool {
		return w.subresource == "status" || slices.ContainsFunc(oldWriters, w.addsNothingTo)
	})
	if allOwn(newWriters, operators...) {
		return true
	}
	// These changes leave no new time in managedFields.
	for _, o := range []manifest.Object{old, now} {
		delete(o.Map("metadata"), "finalizers")
		delete(o.Map("metadata"), "ownerReferences")
		dropAssigned(k, o)
		if autoscaled {
			delete(o.Map("spec"), "replicas")
		}
	}
	return reflect.DeepEqual(dropStatus(old), dropStatus(now))
}

// dropAssigned removes what controllers keep up to date outside of the status.
func dropAssigned(k kube.Key, o manifest.Object) {
	if o["aggregationRule"] != nil {
		delete(o, "rules")
	}
	spec := o.Map("spec")
	if o["apiVersion"] != "v1" || spec == nil {
		return
	}

	for _, name := range k.Kind().Update.Assigned {
		delete(spec, name)
	}
	taints, _ := spec["taints"].([]any)
	spec["taints"] = slices.DeleteFunc(append([]any{}, taints...), func(taint any) bool {
		fields, _ := taint.(map[string]any)
		key, _ := fields["key"].(string)
		return ownTaint().MatchString(key)
	})
}

// ownTaint matches the taints that mirror the state of a Node.
var ownTaint = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^node\.(cloudprovider\.)?kubernetes\.io/` +
		`(not-ready|unreachable|unschedulable|network-unavailable|.*-pressure|` +
		`uninitialized|shutdown)$`)
})
