package intent

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// This file finds what controllers have written into an object since an old version. The API server
// notes in managedFields who has last set each field, but not who has removed one.

// maxFieldDepth ends the search in a deeply nested custom resource: each level parses it again.
const maxFieldDepth = 16

// holding is the fields that one entry of managedFields has at some path, in the form of fieldsV1.
type holding struct {
	writer
	fields manifest.Object
}

func holdingsOf(o kube.Object) (all []holding) {
	entries, _ := valueAt(o, "metadata", "managedFields").([]any)
	for _, entry := range entries {
		fields, _ := entry.(map[string]any)
		all = append(all, holding{writerOf(fields), manifest.Object(fields).Map("fieldsV1")})
	}
	return all
}

// below returns the holdings that have a key, such as "f:spec".
func below(holdings []holding, keys ...string) (inner []holding) {
	for _, h := range holdings {
		h.fields = h.fields.Map(keys...)
		if h.fields != nil {
			inner = append(inner, h)
		}
	}
	return inner
}

// controllerMerge is one call of withWorkOfControllers.
type controllerMerge struct {
	next      kube.Object
	live      kube.Object
	operators []string
	shared    string          // see kube.UpdateRules
	kept      []string        // the finalizers, and the fields outside of the metadata
	holders   map[string]bool // the managers that have something which stays
}

// withWorkOfControllers returns an old object with the fields and the finalizers that controllers
// have set since, and with their entries of managedFields.
func withWorkOfControllers(old, live kube.Object, shared string) (_ kube.Object, kept []string) {
	was, is := holdingsOf(old), holdingsOf(live)
	var writers []writer
	for _, h := range is {
		writers = append(writers, h.writer)
	}
	// An operator can make a spec again, but not the data that it has overwritten in a Secret.
	controlled := old.Controlled() && valueAt(old, "spec") != nil
	m := controllerMerge{next: old, live: live, shared: shared, holders: map[string]bool{},
		operators: operatorsAmong(writers, controlled)}

	sameEncoding := old.IsProtobuf() == live.IsProtobuf()
	if sameEncoding {
		m.mergeBelow(nil, was, is)
	}
	m.mergeFinalizers(was, is)
	if !sameEncoding {
		return m.next, m.kept
	}
	// Without its entry, a controller that uses server-side apply could not remove its finalizer.
	return m.next.WithManagersOf(live, func(manager, subresource string) bool {
		return subresource == "status" || m.holders[manager]
	}), m.kept
}

func (m *controllerMerge) isController(h holding) bool {
	return h.isOwn() || slices.Contains(m.operators, h.manager)
}

func (m *controllerMerge) keepHolders(holdings []holding) {
	for _, h := range holdings {
		m.holders[h.manager] = true
	}
}

// mergeBelow visits the fields below a path that a controller holds in the live object.
func (m *controllerMerge) mergeBelow(parent []string, was, is []holding) {
	keys := map[string]bool{}
	for _, h := range is {
		for key := range h.fields {
			keys[key] = keys[key] || m.isController(h)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		name, isField := strings.CutPrefix(key, "f:")
		names := append(slices.Clip(parent), name)
		hasOwnRule := names[0] == "status" ||
			slices.Contains([]string{"metadata.finalizers", m.shared}, strings.Join(names, "."))
		if keys[key] && isField && !hasOwnRule && len(names) <= maxFieldDepth {
			m.mergeField(names, below(was, key), below(is, key))
		}
	}
}

func (m *controllerMerge) mergeField(names []string, was, is []holding) {
	path := manifest.PathOf(m.next, names...)
	if path == nil || bytes.Equal(m.next.Part(path), m.live.Part(path)) {
		return
	}
	if hasKeys(is, "f:") && !path[len(path)-1].IsEntry {
		m.mergeBelow(names, was, is)
		return
	}
	if !m.stays(names, was, is) {
		return
	}
	m.next = withPartOf(m.next, m.live, names...)
	m.keepHolders(is)
	if names[0] != "metadata" {
		m.kept = append(m.kept, strings.Join(names, "."))
	}
}

// stays reports whether a field keeps its live value. A list counts as one field.
func (m *controllerMerge) stays(names []string, was, is []holding) bool {
	isPerson := func(h holding) bool { return !m.isController(h) }
	isAutoscaler := func(h holding) bool { return h.isOwn() && h.subresource == "scale" }
	isKubernetes := func(h holding) bool { return h.isOwn() }
	switch {
	case slices.ContainsFunc(is, isPerson):
		return false
	case valueAt(m.next, names...) == nil:
		return true // a controller has added it
	case slices.ContainsFunc(is, isAutoscaler):
		return true // the load decides on the replicas
	case slices.ContainsFunc(was, isPerson):
		return false // "kubectl apply" writes it again
	case hasKeys(is, "k:"):
		return false // such as the owners: the undo may bring back the old one
	}
	// The mistake may be that of an operator, so only its notes stay.
	return names[0] == "metadata" || slices.ContainsFunc(is, isKubernetes)
}

// hasKeys looks for fields ("f:"), or for items of a list ("k:").
func hasKeys(holdings []holding, prefix string) bool {
	for _, h := range holdings {
		for key := range h.fields {
			if strings.HasPrefix(key, prefix) {
				return true
			}
		}
	}
	return false
}

// deletionFinalizers come with a request to delete, and tell the garbage collector what to do.
var deletionFinalizers = []string{"foregroundDeletion", "orphan"}

// manifestManager matches the tools with which a person writes a whole manifest. Scripts that act
// as controllers use "kubectl patch".
var manifestManager = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(
		`^(helm|kubectl|kubectl-(client-side-apply|create|edit|replace))$`)
})

// mergeFinalizers takes each finalizer for that of a controller, unless a manifest has set it: a
// lost one leaves a load balancer or a disk behind.
func (m *controllerMerge) mergeFinalizers(was, is []holding) {
	holdersOf := func(holdings []holding, finalizer string) []holding {
		quoted, _ := json.Marshal(finalizer) // a string has no error
		return below(holdings, "f:metadata", "f:finalizers", "v:"+string(quoted))
	}
	isManifest := func(h holding) bool { return manifestManager().MatchString(h.manager) }
	old, live := m.next.Finalizers, m.live.Finalizers

	// Without any other change to take back, the removal of a finalizer is the mistake.
	restoresAll := m.live.Deleting || (sameBytesOfContent(m.next, m.live) &&
		!differ(m.next, m.live, "metadata.labels") && !differ(m.next, m.live, "metadata.annotations"))
	names := slices.DeleteFunc(slices.Clone(old), func(name string) bool {
		return !slices.Contains(live, name) && !restoresAll &&
			!slices.ContainsFunc(holdersOf(was, name), isManifest)
	})
	for _, name := range live {
		holders := holdersOf(is, name)
		endsWithDeletion := m.live.Deleting && slices.Contains(deletionFinalizers, name)
		if !slices.Contains(old, name) && !endsWithDeletion &&
			!slices.ContainsFunc(holders, isManifest) {
			names, m.kept = append(names, name), append(m.kept, "the finalizer "+name)
			m.keepHolders(holders)
		}
	}
	if slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(live))) {
		names = live // another order would be a change to write
	}
	m.next = m.next.WithFinalizers(names)
}
