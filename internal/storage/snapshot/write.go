package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// writeBuffer is how much goes into one Write, in bytes, at least.
const writeBuffer = 256 << 10

// errMoved means that the second pass over a view has found other pairs than the first one.
var errMoved = errors.New("snapshot: the view is not what it was when the file was planned")

// WriteTo writes the pages. It reads the view once more. Every call to it
// writes the same bytes.
func (im *Image) WriteTo(w io.Writer) (int64, error) {
	out := &pageWriter{w: bufio.NewWriterSize(w, writeBuffer)}
	err := im.write(out)
	if err == nil {
		err = out.w.Flush()
	}
	if err == nil && out.written != im.Size() {
		err = errMoved
	}
	return out.written - int64(out.w.Buffered()), err
}

// pageWriter makes runs of pages in one buffer, one after the other.
type pageWriter struct {
	w       *bufio.Writer
	buf     []byte
	written int64
}

// begin returns an empty run of pages with its header.
func (o *pageWriter) begin(p page, flags uint16) []byte {
	size := int(p.pages) * pageSize
	if cap(o.buf) < size {
		o.buf = make([]byte, size)
	}
	o.buf = o.buf[:size]
	putPageHeader(o.buf, p.id, flags, p.count, p.pages)
	return o.buf
}

// end writes the pages. used is the length of their content.
func (o *pageWriter) end(used int) error {
	clear(o.buf[used:])
	n, err := o.w.Write(o.buf)
	o.written += int64(n)
	return err
}

func (im *Image) write(o *pageWriter) error {
	for txid := range uint64(firstPage) {
		b := o.begin(page{id: txid, pages: 1}, flagMeta)
		meta{pageSize: pageSize, root: im.root.id, freelist: noFreelist, high: im.pages,
			txid: txid}.put(b[pageHeaderSize:])
		if err := o.end(pageHeaderSize + metaSize); err != nil {
			return err
		}
	}
	for _, b := range im.buckets {
		if err := b.writeLeaves(o); err != nil {
			return fmt.Errorf("snapshot: bucket %s: %w", b.name, err)
		}
		below := b.leaves
		for _, above := range b.branches {
			if err := writeBranches(o, above.read(), below.read()); err != nil {
				return err
			}
			below = above
		}
	}
	return im.writeRoot(o)
}

func (b *bucket) writeLeaves(o *pageWriter) error {
	var buf []byte
	leaf := b.leaves.read()
	element := 0
	data := 0 // of the open leaf
	err := b.pairs.each(func(key, value []byte) error {
		if buf == nil {
			if !leaf.next() {
				return errMoved
			}
			buf = o.begin(leaf.page, flagLeaf)
			element = pageHeaderSize
			data = pageHeaderSize + leaf.count*elementSize
		}
		if data+len(key)+len(value) > len(buf) {
			return errMoved
		}
		putLeafElement(buf[element:], 0, data-element, len(key), len(value))
		data += copy(buf[data:], key)
		data += copy(buf[data:], value)
		element += elementSize
		if element == pageHeaderSize+leaf.count*elementSize {
			buf = nil
			return o.end(data)
		}
		return nil
	})
	if err == nil && (buf != nil || leaf.next()) {
		err = errMoved
	}
	return err
}

func writeBranches(o *pageWriter, branch, child *levelReader) error {
	for branch.next() {
		buf := o.begin(branch.page, flagBranch)
		data := pageHeaderSize + branch.count*elementSize
		for i := 0; i < branch.count && child.next(); i++ {
			at := pageHeaderSize + i*elementSize
			putBranchElement(buf[at:], data-at, len(child.key), child.id)
			data += copy(buf[data:], child.key)
		}
		if err := o.end(data); err != nil {
			return err
		}
	}
	return nil
}

func (im *Image) writeRoot(o *pageWriter) error {
	buf := o.begin(im.root, flagLeaf)
	data := pageHeaderSize + im.root.count*elementSize
	for i, b := range im.buckets {
		at := pageHeaderSize + i*elementSize
		size := b.valueSize()
		putLeafElement(buf[at:], bucketElement, data-at, len(b.name), size)
		data += copy(buf[data:], b.name)
		value := buf[data : data+size]
		clear(value)
		binary.LittleEndian.PutUint64(value, b.top())
		if b.top() == 0 {
			putPageHeader(value[bucketHeaderSize:], 0, flagLeaf, 0, 1)
		}
		data += size
	}
	return o.end(data)
}
