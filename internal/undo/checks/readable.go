package checks

import (
	"path"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// One value that the API server cannot read fails each list of its kind, in all namespaces. After a
// restart, the server does not get ready.

// readableForm looks for proof that the API server still has the key of a value. Its configuration
// is not in the store, but it can read the live values.
func readableForm(c Change, in Cluster) []Finding {
	form, folder := c.Old.Form, c.Key.Folder
	switch {
	case c.Old.hidden() && !form.Encrypted():
		return find(Refuse, Subject, ": the value is damaged, or has an encoding that cairn does ",
			"not know. Create the object again with kubectl")
	case form.Encrypted() && in.Uses(kube.Namespaces, "") && in.Foreign():
		return find(Refuse, Subject, ": the value is encrypted, and seems to be from another ",
			"cluster, whose key can have the same name and another secret. Create the object with ",
			"kubectl. Only if this API server has the very same key, copy the value with ",
			"`cairn dump` and `cairn load`, which check nothing")
	case !c.Old.Exists() || form == c.Live.Form || in.Uses(folder, form):
		return nil
	case form.Encrypted() && !in.Uses(folder, "") && !in.Uses(kube.Namespaces, ""):
		// A running API server creates namespaces, so this is the restore of a whole cluster.
		return find(Write, "this store has no API server yet. Give it the key ", string(form), " for ",
			Subject)
	case form.Encrypted() && !in.Uses(folder, "") && !in.Restarted():
		return find(Write, "no live object shows that the API server still has the key of ", Subject,
			". It has not restarted since. If it reloads its keys by itself, check that it has ", string(form))
	case form.Encrypted():
		return find(Refuse, Subject, ": no live object of this kind has the key ", string(form),
			", so the API server may have lost it. Make it the first key of the encryption ",
			"configuration, create any object of this kind, and repeat the undo")
	case encryptsAll(folder, in):
		return find(Refuse, Subject, ": the old value is not encrypted, but all live ones are, so ",
			"the API server may refuse it. Make identity the first provider of the encryption ",
			"configuration, create any object of this kind, and repeat the undo")
	case form == kube.Compressed && in.Restarted():
		return find(Write, "only an API server of Kubernetes 1.38 or later can read the compressed ",
			"value of ", Subject)
	}
	return nil
}

// encryptsAll reports whether a kind has live objects, and all of them are encrypted.
func encryptsAll(folder string, in Cluster) bool {
	return !in.Uses(folder, kube.Plain) && !in.Uses(folder, kube.Compressed) && in.Uses(folder, "")
}

// apiService returns the object that exists while the API server serves a version of a group.
func apiService(apiVersion string, in Cluster) Value {
	group, version, _ := strings.Cut(apiVersion, "/")
	return in.After(kube.Key{Folder: kube.APIServices, Name: version + "." + group})
}

// builtInVersion covers an upgrade of Kubernetes, which removes alpha versions. A beta version
// stays readable, and may even be stored while only v1 is served.
func builtInVersion(c Change, in Cluster) []Finding {
	v := c.Old.APIVersion
	if strings.Contains(c.Key.Folder, ".") || v == c.Live.APIVersion ||
		!strings.Contains(v, "alpha") ||
		apiService(v, in).Exists() || !in.Restarted() {
		return nil
	}
	return find(Refuse, Subject, ": the API server no longer serves ", v,
		". Create the object again with kubectl, in a newer version")
}

func customVersion(c Change, in Cluster) []Finding {
	key, custom := c.Key.Definition()
	if !custom || !c.Old.Exists() {
		return nil
	}
	crd := in.After(key)
	needed := []string{path.Base(c.Old.APIVersion)}
	switch {
	case !crd.Exists() && !in.Before(key).Exists():
		return nil // it is no custom resource, but belongs to an aggregated API server
	case !crd.Stays():
		return find(Refuse, Subject, ": the CustomResourceDefinition ", key.Name, " is gone. ",
			"Create it, or undo its deletion, and repeat this undo")
	case crd.hidden() && !in.Live(key).Exists():
		return nil // both are from the same moment
	case crd.hidden():
		return find(Refuse, Subject, ": the CustomResourceDefinition ", key.Name, " is encrypted, ",
			"so its versions are not known. Create the object again with kubectl")
	case crd.ClusterScoped() != (c.Key.Namespace == ""):
		return find(Refuse, Subject, ": the CustomResourceDefinition ", key.Name, " has another ",
			"scope now. Create the object again with kubectl")
	case c.Old.hidden():
		if needed = in.Before(key).StoredVersions(); needed == nil {
			return find(Refuse, Subject, ": the value is encrypted, and its version is not known. ",
				"Create the object again with kubectl")
		}
	}
	if version := lacks(crd, needed); version != "" {
		return find(Refuse, Subject, ": the CustomResourceDefinition ", key.Name, " no longer has ",
			"the version ", version, ". Add that to its spec.versions, and repeat the undo")
	}
	return nil
}

// lacks returns one of some versions that a CRD does not have, or "".
func lacks(crd Value, versions []string) string {
	for _, version := range versions {
		if !slices.Contains(crd.Versions(), version) {
			return version
		}
	}
	return ""
}

// keepsStoredVersions is customVersion for the live objects of a CRD that is reset.
func keepsStoredVersions(c Change, in Cluster) []Finding {
	resource, group, _ := strings.Cut(c.Key.Name, ".")
	if !c.Old.Exists() || !c.Live.Exists() || !in.Uses(group+"/"+resource, "") {
		return nil
	}
	if c.Old.hidden() || c.Live.hidden() || lacks(c.Old, c.Live.StoredVersions()) != "" ||
		c.Old.ClusterScoped() != c.Live.ClusterScoped() {
		return find(Refuse, Subject, ": its live objects may have a version or a scope that the old ",
			"definition lacks. Change the definition with kubectl")
	}
	return nil
}

// hasBackends keeps the API server from calling a Service that is gone. Each request that needs
// the call would fail.
func hasBackends(c Change, in Cluster) []Finding {
	if c.Old.hidden() && c.Key.Kind().CallsWebhooks {
		return find(Write, Subject, " is encrypted. Check yourself that its Services exist: ",
			"without them, the API server may refuse requests")
	}
	for _, service := range c.Old.Backends() {
		if !in.After(service).Stays() {
			return find(Refuse, Subject, ": the API server would call ", service.String(),
				" in namespace ", service.Namespace, ", which is gone. Bring that back first")
		}
	}
	return nil
}
