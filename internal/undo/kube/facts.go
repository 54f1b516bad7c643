package kube

import (
	"slices"
	"strings"
	"time"
)

// Definition returns the key of the CRD of a custom resource.
func (k Key) Definition() (_ Key, custom bool) {
	custom = strings.Contains(k.Folder, ".") && k.Folder != Definitions && k.Folder != APIServices
	return Key{Folder: Definitions, Name: k.Resource()}, custom
}

// Of returns the text of a key.
func (r Root) Of(k Key) string {
	if k.Namespace == "" {
		return r.Key(k.Folder, k.Name)
	}
	return r.Key(k.Folder, k.Namespace, k.Name)
}

// member names a field of a kind that is never stored as protobuf.
func member(name string) field { return field{name: name} }

// Versions returns those of a CRD. The API server can read no object of another one.
func (o Object) Versions() (all []string) {
	for _, n := range o.body.get(spec).all(member("versions")) {
		all = append(all, n.get(member("name")).text())
	}
	return all
}

// StoredVersions returns the versions that the objects of a CRD may have.
func (o Object) StoredVersions() (all []string) {
	for _, n := range o.body.get(status).all(member("storedVersions")) {
		all = append(all, n.text())
	}
	return all
}

// ClusterScoped reports whether the objects of a CRD have no namespace.
func (o Object) ClusterScoped() bool {
	return o.body.get(spec).get(member("scope")).text() == "Cluster"
}

// Backends returns the Services that the API server must call because of an object: for a webhook,
// for the conversion of a CRD, or for an aggregated API.
func (o Object) Backends() (all []Key) {
	var clients []node
	switch o.Kind {
	case "ValidatingWebhookConfiguration", "MutatingWebhookConfiguration":
		for _, hook := range o.body.all(field{2, "webhooks"}) {
			if hook.get(field{4, "failurePolicy"}).text() != "Ignore" {
				clients = append(clients, hook.get(field{2, "clientConfig"}))
			}
		}
	case "CustomResourceDefinition": // it is stored as v1beta1 or as v1
		conversion := o.body.get(spec).get(member("conversion"))
		clients = []node{conversion.get(member("webhookClientConfig")),
			conversion.get(member("webhook")).get(member("clientConfig"))}
	case "APIService":
		clients = []node{o.body.get(spec)}
	}
	for _, client := range clients {
		s := client.get(field{1, "service"})
		if name := s.get(field{2, "name"}).text(); name != "" {
			all = append(all, Key{Services, s.get(field{1, "namespace"}).text(), name})
		}
	}
	return all
}

// ClaimKey returns the key of the claim of a PersistentVolume.
func (o Object) ClaimKey() Key {
	ref := o.body.get(spec).get(field{4, "claimRef"})
	return Key{Claims, ref.get(field{2, "namespace"}).text(), ref.get(field{3, "name"}).text()}
}

// Released reports whether a PersistentVolume has lost its claim.
func (o Object) Released() bool {
	phase := o.body.get(status).get(field{1, "phase"}).text()
	return phase == "Released" || phase == "Failed"
}

// Finished reports whether a Job or a Pod has succeeded or failed for good.
func (o Object) Finished() bool {
	s := o.body.get(status)
	if o.Kind == "Pod" {
		phase := s.get(field{1, "phase"}).text()
		return phase == "Succeeded" || phase == "Failed"
	}
	return slices.ContainsFunc(s.all(field{1, "conditions"}), func(n node) bool {
		final := []string{"Complete", "Failed", "SuccessCriteriaMet", "FailureTarget"}
		return n.get(field{2, "status"}).text() == "True" &&
			slices.Contains(final, n.get(field{1, "type"}).text())
	})
}

// Suspended reports whether a Job or a CronJob starts no Pods.
func (o Object) Suspended() bool {
	if o.Kind == "CronJob" {
		return o.body.get(spec).get(field{4, "suspend"}).number() == 1
	}
	return o.body.get(spec).get(field{10, "suspend"}).number() == 1
}

// Expires reports whether a Job is deleted some time after its end.
func (o Object) Expires() bool {
	return len(o.body.get(spec).all(field{8, "ttlSecondsAfterFinished"})) > 0
}

// RestartPolicy returns that of a Pod.
func (o Object) RestartPolicy() string {
	return o.body.get(spec).get(field{3, "restartPolicy"}).text()
}

// Node returns the name of the node of a Pod, or "" if it has none yet.
func (o Object) Node() string { return o.body.get(spec).get(field{10, "nodeName"}).text() }

// Replicas returns the number of Pods that a StatefulSet should have.
func (o Object) Replicas() uint64 { return o.body.get(spec).get(field{1, "replicas"}).number() }

// DeletesScaledClaims reports whether a StatefulSet deletes the claims of a replica that it loses.
func (o Object) DeletesScaledClaims() bool {
	policy := o.body.get(spec).get(field{10, "persistentVolumeClaimRetentionPolicy"})
	return policy.get(field{2, "whenScaled"}).text() == "Delete"
}

// ManagerLease is the Lease with which kube-controller-manager is elected.
var ManagerLease = Key{Leases, "kube-system", "kube-controller-manager"}

// SystemNamespace cannot be deleted, so its UID identifies a cluster.
var SystemNamespace = Key{Folder: Namespaces, Name: "kube-system"}

// Renewed returns the time of the last renewal of a Lease, or the zero time.
func (o Object) Renewed() (at time.Time) {
	stamp := o.body.get(spec).get(field{4, "renewTime"})
	if stamp.isJSON {
		at, _ = time.Parse(time.RFC3339, stamp.text())
	} else if len(stamp.data) > 0 {
		at = time.Unix(int64(stamp.get(field{number: 1}).number()), 0)
	}
	return at.UTC()
}
