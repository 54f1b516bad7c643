package undo

import (
	"context"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// relativesOf returns a filter for the objects that may own a target, or belong to it.
func (n *objectUndo) relativesOf(ctx context.Context, t *target) (func(kube.Key) bool, error) {
	if n.named.onlyNamed() {
		return func(k kube.Key) bool { return k == t.key }, nil
	}
	home := t.key.Namespace // no owner reaches into another namespace
	if t.key.IsNamespace() && (!n.cascade || n.named != nil) {
		home = t.key.Name
	}
	near := func(k kube.Key) bool {
		return k.Folder != "" && (home == "" || k.Namespace == "" || k.Namespace == home)
	}
	if t.Backup == nil || t.key.IsNamespace() {
		return near, nil
	}
	// One more pass over a backup is much cheaper than sorting all these objects.
	graph := nameGraph{owners: map[string][]string{}, owned: map[string][]string{}}
	wholeFolders := map[string]bool{kube.Definitions: true,
		"secrets": t.key.Folder == "serviceaccounts"}
	var buffer []byte
	err := t.Backup.Values(ctx, func(key, value string) {
		k := n.root.Parse(key)
		if !near(k) {
			return
		}
		buffer = append(buffer[:0], value...)
		if !wholeFolders[k.Folder] && kube.IsEncrypted(buffer) { // their owners are not known
			wholeFolders[strings.Clone(k.Folder)] = true
		}
		if definition, custom := k.Definition(); custom && definition == t.key {
			graph.add(t.key.Name, k)
		}
		for _, owner := range kube.OwnerNames(buffer) {
			graph.add(owner, k)
		}
	})
	below, above := reachable(t.key.Name, graph.owned), reachable(t.key.Name, graph.owners)
	for _, name := range graph.holders {
		if below[name] {
			return near, err
		}
	}
	return func(k kube.Key) bool {
		return near(k) && (below[k.Name] || above[k.Name] || wholeFolders[k.Folder])
	}, err
}

// nameGraph knows by their names alone which objects have ever owned others.
type nameGraph struct {
	owners  map[string][]string
	owned   map[string][]string
	holders []string // namespaces and CRDs with an owner
}

func (g *nameGraph) add(owner string, k kube.Key) {
	if slices.Contains(g.owners[k.Name], owner) && !k.HoldsObjects() {
		return
	}
	name := strings.Clone(k.Name)
	g.owners[name], g.owned[owner] = append(g.owners[name], owner), append(g.owned[owner], name)
	if k.HoldsObjects() {
		g.holders = append(g.holders, name)
	}
}

func reachable(start string, edges map[string][]string) map[string]bool {
	found := map[string]bool{start: true}
	for next := []string{start}; len(next) > 0; next = next[1:] {
		for _, name := range edges[next[0]] {
			if !found[name] {
				found[name], next = true, append(next, name)
			}
		}
	}
	return found
}

// takesAlong reports whether Kubernetes deletes an object with the target, although it names no
// owner, and nobody makes it anew: the Endpoints of a Service without a selector, or the token of a
// ServiceAccount.
func (t *target) takesAlong(k kube.Key, value string) bool {
	switch {
	case k.Namespace != t.key.Namespace:
	case t.key.Folder == kube.Services && k.Folder == "services/endpoints" && k.Name == t.key.Name:
		service, err := manifest.Decode(t.value)
		return err == nil && len(service.Map("spec", "selector")) == 0
	case t.key.Folder == "serviceaccounts" && k.Folder == "secrets":
		secret, _ := manifest.Decode([]byte(value))
		account := secret.Map("metadata", "annotations")["kubernetes.io/service-account.uid"]
		return account == kube.Decode(t.value).UID
	}
	return false
}
