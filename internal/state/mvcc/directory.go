package mvcc

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// ref is the place of a record in an arena. The index has refs instead of pointers, so the garbage
// collector has no work for each key.
type ref struct {
	slab uint32
	at   uint16 // position of the header in the slab, divided by align
	// The lowest sizeBits bits have the size of the record, or 0 if it has the slab for itself. The
	// others have the number of recent versions.
	sizes uint16
}

const (
	sizeBits  = 14 // see arena.large
	maxRecent = 1<<(16-sizeBits) - 1
)

func (r ref) size() int   { return int(r.sizes & (1<<sizeBits - 1)) }
func (r ref) recent() int { return int(r.sizes >> sizeBits) }

func (r ref) withRecent(n int) ref {
	r.sizes = uint16(n<<sizeBits | r.size())
	return r
}

// directory finds the memory of a ref. A view keeps the directory of its moment. So the slabs of
// that moment stay, also if the arena frees them and uses their numbers again.
type directory []*directoryPage

const slabsPerPage = 127 // with epoch, they fill a size class of Go's heap

type directoryPage struct {
	slabs [slabsPerPage]string
	epoch uint64 // as in node
}

func (d directory) record(r ref) record {
	rest := d[r.slab/slabsPerPage].slabs[r.slab%slabsPerPage][int(r.at)*align+headerSize:]
	if n := r.size(); n > 0 {
		rest = rest[:n]
	}
	return record{wire.KV(rest), r}
}

// directoryWriter changes a directory. It first copies the parts that views may have.
type directoryWriter struct {
	directory
	epoch  uint64
	shared bool // a view may have the list of pages
}

// freeze returns the directory in a form that never changes.
func (w *directoryWriter) freeze() directory {
	w.epoch, w.shared = w.epoch+1, true
	return w.directory
}

// set notes the memory of a slab, which is nil for a free one.
func (w *directoryWriter) set(slab uint32, buf []byte) {
	if w.shared {
		w.directory, w.shared = slices.Clone(w.directory), false
	}
	n := int(slab / slabsPerPage)
	for len(w.directory) <= n {
		w.directory = append(w.directory, &directoryPage{epoch: w.epoch})
	}
	if p := w.directory[n]; p.epoch != w.epoch {
		w.directory[n] = &directoryPage{p.slabs, w.epoch}
	}
	w.directory[n].slabs[slab%slabsPerPage] = wire.BytesString(buf)
}
