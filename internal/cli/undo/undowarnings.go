package undo

import (
	"context"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/bulk"
	"github.com/cairn-kv/cairn/internal/cli/kube"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/cli/past"
)

// outsideNeeds is what the restored objects of a namespace need, and an undo does not restore.
type outsideNeeds struct {
	claims      []volumeClaim
	ephemeral   []kube.Key          // claims of Pods that are left out
	definitions []string            // of custom resources
	reserved    map[string]kube.Key // the Service for each address and node port
	nodePorts   bool
	encrypted   bool                // a Service or a claim
	owners      map[string]bool     // UIDs
	replaced    map[string]kube.Key // by the old UID, objects that were created again
}

type volumeClaim struct {
	kube.Key
	uid     string
	volume  string
	deleted bool
}

func reservedBy(service kube.Object) (all []string) {
	for _, address := range service.Addresses() {
		all = append(all, "address "+address)
	}
	for _, port := range service.NodePorts() {
		all = append(all, "node port "+port)
	}
	return all
}

func newOutsideNeeds() outsideNeeds {
	return outsideNeeds{reserved: map[string]kube.Key{}, owners: map[string]bool{},
		replaced: map[string]kube.Key{}}
}

// add takes an object that the undo writes.
func (n *outsideNeeds) add(k kube.Key, o kube.Object, deleted bool) {
	for _, owner := range o.Owners {
		n.owners[owner.UID] = true
	}
	switch resource := k.Resource(); {
	case o.Kind == "" && (resource == "services" || resource == "persistentvolumeclaims"):
		n.encrypted = true
	case resource == "services":
		for _, what := range reservedBy(o) {
			n.reserved[what] = k
		}
		n.nodePorts = n.nodePorts || deleted && o.NodePorts() != nil
	case resource == "persistentvolumeclaims" && o.Volume() != "":
		n.claims = append(n.claims, volumeClaim{k, o.UID, o.Volume(), deleted})
	case strings.Contains(resource, ".") && !slices.Contains(n.definitions, resource):
		n.definitions = append(n.definitions, resource)
	}
}

// noteKept takes an object whose newer value stays.
func (n *outsideNeeds) noteKept(k kube.Key, was, is kube.Object) {
	if was.UID != is.UID {
		n.replaced[was.UID] = k
	}
}

// warn says what will not work after the undo.
func (n *namespaceUndo) warn(ctx context.Context) error {
	var warnings []string
	add := func(parts ...string) { warnings = append(warnings, strings.Join(parts, "")) }
	for _, claim := range n.needs.claims {
		kv, err := past.GetOne(ctx, n.client, n.Root().Key("persistentvolumes", claim.volume))
		if err != nil {
			return err
		}
		if trouble := claim.trouble(kv); trouble != "" {
			add("the volume ", claim.volume, " of ", claim.String(), " ", trouble)
		}
	}
	for _, name := range n.needs.definitions {
		kv, err := past.GetOne(ctx, n.client,
			n.Root().Key("apiextensions.k8s.io", "customresourcedefinitions", name))
		if err != nil {
			return err
		}
		if kv == nil {
			add("the CustomResourceDefinition ", name, " is gone. Create it before the undo")
		}
	}
	services := n.client.Prefix(ctx, n.Root().Key("services", "specs", ""))
	if err := bulk.EachKey(services, func(kv *client.KeyValue) error {
		other := n.Root().Parse(string(kv.Key))
		for _, what := range reservedBy(kube.Decode(kv.Value)) {
			if k, ok := n.needs.reserved[what]; ok && k != other {
				add("the ", what, " of ", k.String(), " is taken by ", other.String(),
					" in namespace ", other.Namespace, ". Change one of these Services")
			}
		}
		return nil
	}); err != nil {
		return err
	}
	for uid, k := range n.needs.replaced {
		if n.needs.owners[uid] {
			add(k.String(), " was created again, so Kubernetes will delete what the old one has ",
				"owned. --changed brings the old one back")
		}
	}
	for _, k := range n.needs.ephemeral {
		add(k.String(), " belongs to a Pod that is left out. The new Pod gets an empty volume")
	}
	if n.PatternFlags() != "" && len(n.needs.owners) > 0 {
		add("some of these objects have owners. If the patterns leave out a deleted owner, ",
			"Kubernetes deletes its objects again")
	}
	if n.needs.nodePorts {
		add("the API server reserves the node ports again within 3 minutes. Until then, create no ",
			"Service with a node port")
	}
	if n.needs.encrypted {
		add("some Services or claims are encrypted. Check their addresses, ports and volumes yourself")
	}
	slices.Sort(warnings)
	for _, text := range warnings {
		n.Note("Warning: %s.", layout.Shown(text))
	}
	return nil
}

// trouble returns "" if the claim gets its volume back.
func (c volumeClaim) trouble(stored *client.KeyValue) string {
	volume := kube.Decode(stored.GetValue())
	switch uid, retained := volume.Claim(); {
	case stored == nil:
		return "is gone. The claim will be Lost: restore the data from a backup of the volume"
	case volume.Kind == "":
		return "is encrypted. Check it yourself"
	case uid != "" && uid != c.uid:
		return "belongs to another claim now"
	case volume.Deleting || !retained && c.deleted:
		return "is being deleted or recycled. Its data may be lost"
	}
	return ""
}
