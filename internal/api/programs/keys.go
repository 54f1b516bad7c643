package programs

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// keyBytes estimates the memory of a key without its name and value, here and in the view.
	keyBytes = 160
	// maxValue is the size of the largest value that is read. That of go-micro describes each
	// method of its service.
	maxValue = 256 << 10
	// reservedTasks is the number of keys that a folder of a queue gets also if other queues have
	// used up the memory for tasks. So one long queue hides no problem of another one.
	reservedTasks = 100
)

// heldKeys has the keys of an overview.View, within a bound.
//
// Only a queue can be cut without a wrong result, because its oldest tasks show its problems. So
// tasks get up to half of the memory. A record without the other keys of its instance or job would
// look like a failure. So beyond the whole memory, the largest subject is left out whole. Each of
// the three is sure of a third.
type heldKeys struct {
	view     *overview.View
	keys     ordered.Set[heldKey] // in order, to find the deleted keys of a range
	bytes    int64
	maxBytes int64
	bytesOf  map[overview.Subject]int64
	tooMany  []overview.Subject // that are left out
	inFolder map[string]int     // the number of held keys in each folder of a queue
	cutAt    map[string]string  // the first key of such a folder that was left out
	changed  bool
}

type heldKey struct {
	name    string
	size    int64
	subject overview.Subject
}

func newHeldKeys(maxBytes int64) *heldKeys {
	byName := func(a, b heldKey) bool { return a.name < b.name }
	return &heldKeys{view: overview.New(), maxBytes: maxBytes, inFolder: map[string]int{},
		bytesOf: map[overview.Subject]int64{}, cutAt: map[string]string{},
		keys: ordered.New(ordered.DefaultDegree, byName)}
}

// takeChanged reports whether the view has changed since the last call.
func (h *heldKeys) takeChanged() (changed bool) {
	changed, h.changed = h.changed, false
	return changed
}

// update takes the changes of a range after a revision.
func (h *heldKeys) update(kv mvcc.View, r wire.Range, since int64) (err error) {
	var deleted []string
	h.keys.Ascend(heldKey{name: r.Lo}, func(k heldKey) bool {
		inside := r.Contains(k.name)
		if inside && !kv.Has(k.name) {
			deleted = append(deleted, k.name)
		}
		return inside
	})
	for _, name := range deleted {
		h.drop(name)
	}

	kv.Each(r, func(e mvcc.Entry) bool {
		if e.ModRevision() > since {
			err = h.take(kv, e)
		}
		return err == nil
	})
	return err
}

// take puts a key into the view, if it belongs to a program.
func (h *heldKeys) take(kv mvcc.View, e mvcc.Entry) error {
	meta := e.Meta()
	k := overview.Key{Name: e.Key(), Lease: meta.LeaseID, Created: meta.CreateRevision,
		Modified: meta.ModRevision}
	if meta.ValueSize > 0 && meta.ValueSize <= maxValue && overview.NeedsValue(k.Name, k.Lease) {
		record, err := kv.Load(e)
		if err != nil {
			return err
		}
		k.Value = record.Fields().Value
	}
	inQueue, _ := keylayout.SplitQueueKey(k.Name)
	wasQueue := h.view.IsQueue(inQueue.Queue)
	h.drop(k.Name)
	role := keylayout.RoleOf(k.Name, k.Value, k.Lease)
	if role == keylayout.RoleTask && !wasQueue {
		return nil // a setting
	}
	subject := subjectOf(role)
	if slices.Contains(h.tooMany, subject) || !belongsToProgram(k, role) {
		return nil
	}

	k.Name = strings.Clone(k.Name) // it would keep a whole slab of the keyspace in memory
	if folder, ok := queueFolderOf(k.Name); ok && !h.admitTask(folder, k.Name) {
		return nil
	}
	size := sizeOf(k, role)
	h.view.Put(k)
	if !wasQueue && h.view.IsQueue(inQueue.Queue) { // refill takes what were settings so far
		for _, folder := range []string{inQueue.Queue + "/", inQueue.Queue + keylayout.AsideInfix} {
			h.cutAt[folder] = folder + keylayout.TaskID(time.Unix(0, 0))
		}
	}
	h.keys.Set(heldKey{k.Name, size, subject})
	h.bytes, h.changed = h.bytes+size, true
	h.bytesOf[subject] += size
	for h.bytes > h.maxBytes {
		h.dropLargestSubject()
	}
	return nil
}

func subjectOf(role keylayout.Role) overview.Subject {
	switch role {
	case keylayout.RoleJob, keylayout.RoleLock:
		return overview.Jobs
	case keylayout.RoleTask, keylayout.RoleClaim:
		return overview.Queues
	}
	return overview.Services
}

func (h *heldKeys) dropLargestSubject() {
	largest := slices.MaxFunc(overview.Subjects, func(a, b overview.Subject) int {
		return cmp.Compare(h.bytesOf[a], h.bytesOf[b])
	})
	var names []string
	h.keys.Ascend(heldKey{}, func(k heldKey) bool {
		if k.subject == largest {
			names = append(names, k.name)
		}
		return true
	})
	for _, name := range names {
		h.drop(name)
	}
	h.tooMany = append(h.tooMany, largest)
	if largest == overview.Queues {
		clear(h.cutAt)
	}
}

// sizeOf estimates the memory of a key. The view keeps what a record says, and of an instance only
// its address.
func sizeOf(k overview.Key, role keylayout.Role) int64 {
	size := keyBytes + len(k.Name)
	if role == keylayout.RoleRecord || role == keylayout.RoleJob || role == keylayout.RoleClaim {
		return int64(size + len(k.Value))
	}
	return int64(size + min(len(k.Value), keyBytes))
}

func belongsToProgram(k overview.Key, role keylayout.Role) bool {
	if role != keylayout.RoleSetting {
		return true
	}
	if k.Lease == 0 {
		return false
	}
	_, isInstance := keylayout.InstanceOf(k.Name, k.Value, k.Lease)
	return isInstance
}

// queueFolderOf returns the key of a queue without its ID.
func queueFolderOf(name string) (folder string, ok bool) {
	k, ok := keylayout.SplitQueueKey(name)
	return strings.TrimSuffix(name, k.ID), ok
}

// admitTask counts a key of a queue, or notes that it is left out.
func (h *heldKeys) admitTask(folder, name string) bool {
	if first, isCut := h.cutAt[folder]; isCut && name >= first {
		return false
	}
	hasRoom := h.bytes < h.maxBytes/2 || h.bytesOf[overview.Queues] < h.maxBytes/4
	if !hasRoom && h.inFolder[folder] >= reservedTasks {
		h.cutAt[folder] = name
		return false
	}
	h.inFolder[folder]++
	return true
}

func (h *heldKeys) drop(name string) {
	k, held := h.keys.Delete(heldKey{name: name})
	if !held {
		return
	}
	h.view.Delete(name)
	h.bytes, h.changed = h.bytes-k.size, true
	h.bytesOf[k.subject] -= k.size
	if folder, ok := queueFolderOf(name); ok {
		h.inFolder[strings.Clone(folder)]-- // the map keeps the key of each assignment
		if h.inFolder[folder] == 0 {
			delete(h.inFolder, folder)
		}
	}
}

// refill takes the tasks that were left out, as far as there is room now.
func (h *heldKeys) refill(kv mvcc.View) (err error) {
	for _, folder := range slices.Sorted(maps.Keys(h.cutAt)) {
		if slices.Contains(h.tooMany, overview.Queues) {
			break
		}
		rest := wire.Range{Lo: h.cutAt[folder], Hi: folder + ":"} // the character after the digits
		delete(h.cutAt, folder)
		kv.Each(rest, func(e mvcc.Entry) bool {
			err = h.take(kv, e)
			return err == nil && h.cutAt[folder] == ""
		})
		if err != nil {
			h.cutAt[folder] = rest.Lo
			return err
		}
	}
	return nil
}

func (h *heldKeys) partialQueues() map[string]bool {
	names := map[string]bool{}
	for _, first := range h.cutAt {
		k, _ := keylayout.SplitQueueKey(first)
		names[k.Queue] = true
	}
	return names
}
