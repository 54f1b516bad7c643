package snapshot

import (
	"context"
	"fmt"
	"math"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// Image is the plan of a file: where each page will be. It holds the view, and
// for each page of pairs the first key; the view must stay until the last
// WriteTo. One goroutine uses it at a time.
type Image struct {
	buckets []*bucket
	root    page // the leaf with the buckets
	pages   uint64
}

// bucket is the plan of one bucket's pages.
type bucket struct {
	name   string
	pairs  *source
	leaves level
	// branches are the levels above the leaves, the lowest first; the last one
	// is a single page. There is none above a single leaf.
	branches []level
}

// page is a run of pages with one header.
type page struct {
	id    uint64 // of the first
	pages uint64
	count int // elements
}

// packer counts the content of a page.
type packer struct {
	size  int // bytes of the open page
	count int // elements in it
}

// levelPacker fills the pages of a level, one after the other.
type levelPacker struct {
	level *level
	least int // a page gets so many elements, even if they need more space
	open  packer
	key   []byte // the first one of the open page
}

// add adds an element to the open page, or to a new one if that is full.
func (p *levelPacker) add(key []byte, size int) {
	if p.open.count >= p.least && p.open.size+elementSize+size > pageSize {
		p.end()
	}
	if p.open.count == 0 {
		p.open.size, p.key = pageHeaderSize, append(p.key[:0], key...)
	}
	p.open.size += elementSize + size
	p.open.count++
}

// end closes the open page.
func (p *levelPacker) end() {
	if p.open.count > 0 {
		p.level.add(p.open, p.key)
		p.open = packer{}
	}
}

// pages returns the number of pages that the open one needs.
func (p packer) pages() uint64 { return uint64(p.size+pageSize-1) / pageSize }

// maxElement is the largest size of a pair, because positions in a page have 32 bits.
const maxElement = 1<<31 - 1

// checkEvery is the number of pairs after which the context is checked.
const checkEvery = 4096

// Plan lays out the file of a view. It reads the view once.
func Plan(ctx context.Context, v engine.View, o Options) (*Image, error) {
	im := &Image{pages: firstPage}
	for _, s := range o.spaces() {
		b := &bucket{name: s.Bucket(), pairs: newSource(v, s, o)}
		if err := b.planParts(ctx, o.Cuts[s]); err != nil {
			return nil, fmt.Errorf("snapshot: bucket %s: %w", b.name, err)
		}
		im.place(&b.leaves)
		b.planBranches(im)
		im.buckets = append(im.buckets, b)
	}
	var root packer
	for _, b := range im.buckets {
		size := len(b.name) + b.valueSize()
		root.size += elementSize + size
		root.count++
	}
	root.size += pageHeaderSize
	im.root = page{id: im.pages, pages: root.pages(), count: root.count}
	im.pages += im.root.pages
	return im, nil
}

// place gives the next pages of the file to a level.
func (im *Image) place(l *level) {
	l.first = im.pages
	im.pages += l.pages
}

// planners is the number of parts that are read at the same time.
const planners = 2

// planParts plans the leaves of each part, and then joins the parts.
func (b *bucket) planParts(ctx context.Context, cuts [][]byte) error {
	if len(cuts) == 0 {
		return b.planLeaves(ctx)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(planners)
	parts := make([]bucket, len(cuts)+1)
	for i, pairs := range b.pairs.cut(cuts) {
		parts[i].pairs = &pairs
		g.Go(func() error { return parts[i].planLeaves(ctx) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for i := range parts {
		b.leaves.join(&parts[i].leaves)
	}
	return nil
}

func (b *bucket) planLeaves(ctx context.Context) error {
	leaves, seen := levelPacker{level: &b.leaves, least: 1}, 0
	err := b.pairs.each(func(key, value []byte) error {
		if seen++; seen%checkEvery == 0 {
			if err := ctx.Err(); err != nil {
				return err
			}
		}
		size := len(key) + len(value)
		if size > maxElement {
			return fmt.Errorf("a pair of %d bytes is too large for a database file", size)
		}
		if len(key) == 0 {
			return engine.ErrEmptyKey
		}
		leaves.add(key, size)
		return nil
	})
	leaves.end()
	return err
}

// planBranches builds the levels. A branch has two children at least, however
// long their keys are, so that each level is at most half of the one below.
func (b *bucket) planBranches(im *Image) {
	for below := b.leaves; below.runs > 1; {
		var above level
		branches := levelPacker{level: &above, least: 2}
		for child, left := below.read(), below.runs; child.next(); left-- {
			if left == 1 { // bbolt panics if a branch has only one child
				branches.least = math.MaxInt
			}
			branches.add(child.key, len(child.key))
		}
		branches.end()
		im.place(&above)
		b.branches, below = append(b.branches, above), above
	}
}

// top returns the page that the root bucket points to. It returns 0 for an empty bucket, which has
// no page.
func (b *bucket) top() uint64 {
	switch {
	case len(b.branches) > 0:
		return b.branches[len(b.branches)-1].first
	case b.leaves.runs > 0:
		return b.leaves.first
	}
	return 0
}

// valueSize returns the size of the bucket's entry in the root bucket. The entry of an empty bucket
// contains the whole bucket.
func (b *bucket) valueSize() int {
	if b.top() == 0 {
		return bucketHeaderSize + pageHeaderSize
	}
	return bucketHeaderSize
}

// Size returns the length of the file without its checksum, in bytes.
func (im *Image) Size() int64 { return int64(im.pages) * pageSize }
