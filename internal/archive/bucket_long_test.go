//go:build long

package archive

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// pageKeys is the number of names and delete markers that one request of a listing passes.
const pageKeys = 1000

// requestCounts is what a store charges for.
type requestCounts struct {
	puts, gets, lists int
	listedNames       int
}

// versionedBucket is a store in memory that keeps a delete marker for each deleted object, as a
// bucket with versions and without a lifecycle rule does.
type versionedBucket struct {
	mu     sync.Mutex
	root   bucketNode
	counts requestCounts
}

// bucketNode is an object or a folder. A folder with nothing but markers keeps only their number.
type bucketNode struct {
	name     string
	data     []byte
	children []*bucketNode // sorted by name
	live     int
	markers  int
}

func (n *bucketNode) search(name string) (int, bool) {
	return slices.BinarySearchFunc(n.children, name, func(c *bucketNode, name string) int {
		return strings.Compare(c.name, name)
	})
}

// path returns the nodes from the root to a name. Without create, it is nil if one is missing.
func (b *versionedBucket) path(name string, create bool) []*bucketNode {
	nodes := []*bucketNode{&b.root}
	for part := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '/' }) {
		parent := nodes[len(nodes)-1]
		i, found := parent.search(part)
		if !found && !create {
			return nil
		}
		if !found {
			parent.children = slices.Insert(parent.children, i,
				&bucketNode{name: strings.Clone(part)})
		}
		nodes = append(nodes, parent.children[i])
	}
	return nodes
}

// markersAhead counts the markers that a listing passes until it knows whether a folder is empty.
func (n *bucketNode) markersAhead() (markers int) {
	if n.live == 0 {
		return n.markers
	}
	for _, c := range n.children {
		markers += c.markersAhead()
		if c.live > 0 {
			break
		}
	}
	return markers
}

func (b *versionedBucket) Create(_ context.Context, name string, data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.counts.puts++
	nodes := b.path(name, true)
	object := nodes[len(nodes)-1]
	if object.live > 0 {
		return objects.ErrExists
	}
	object.data = slices.Clone(data) // without the spare capacity
	for _, n := range nodes {
		n.live++
	}
	return nil
}

func (b *versionedBucket) Get(_ context.Context, name string) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.counts.gets++
	if nodes := b.path(name, false); nodes != nil && nodes[len(nodes)-1].live > 0 {
		return nodes[len(nodes)-1].data, nil
	}
	return nil, objects.ErrNotFound
}

func (b *versionedBucket) List(_ context.Context, folder, after string) ([]objects.Item, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var items []objects.Item
	passed := 0
	if nodes := b.path(folder, false); nodes != nil {
		n := nodes[len(nodes)-1]
		if n.live == 0 {
			passed = n.markers
		}
		first, _ := n.search(after)
		for _, c := range n.children[first:] {
			passed += c.markersAhead()
			if c.live > 0 && c.name != after {
				items = append(items, objects.Item{Name: c.name, Size: int64(len(c.data))})
			}
		}
	}
	b.counts.lists += 1 + max(passed+len(items)-1, 0)/pageKeys
	b.counts.listedNames += len(items)
	return items, nil
}

func (b *versionedBucket) Delete(_ context.Context, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	nodes := b.path(name, false)
	if nodes == nil || nodes[len(nodes)-1].live == 0 {
		return nil
	}
	for _, n := range nodes {
		n.live--
		n.markers++
		if n.live == 0 {
			n.data, n.children = nil, nil
		}
	}
	return nil
}

// plantMarkers makes a folder that has only delete markers.
func (b *versionedBucket) plantMarkers(folder string, markers int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range b.path(folder, true) {
		n.markers += markers
	}
}

// takeCounts returns the requests since its last call, and the number of objects.
func (b *versionedBucket) takeCounts() (_ requestCounts, live int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	counts := b.counts
	b.counts = requestCounts{}
	return counts, b.root.live
}
