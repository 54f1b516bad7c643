package snapshot

import "encoding/binary"

// level is the plan of pages that follow each other in the file: the leaves of a bucket, or one
// level of its branches. A file of 40 GB has 10,000,000 leaves, so each takes only a few bytes.
type level struct {
	first uint64 // ID of the first page
	pages uint64 // sum of the pages of all runs
	runs  int    // number of leaves or branches; each is a run of one or more pages
	// chunks has four varints and some bytes for each run: its elements, its pages, the length of
	// the start that its first key shares with the one before, and the rest of that key.
	chunks [][]byte
	key    []byte // the first key of the last run
}

// levelChunk is the size from which a chunk takes no more runs. So a level grows without copying.
const levelChunk = 16 << 10

// add appends a run with its first key.
func (l *level) add(p packer, key []byte) {
	if n := len(l.chunks); n == 0 || len(l.chunks[n-1]) >= levelChunk {
		l.chunks = append(l.chunks, nil)
	}
	shared := 0
	for shared < min(len(key), len(l.key)) && key[shared] == l.key[shared] {
		shared++
	}
	chunk := &l.chunks[len(l.chunks)-1]
	for _, n := range [...]int{p.count, int(p.pages()), shared, len(key) - shared} {
		*chunk = binary.AppendUvarint(*chunk, uint64(n))
	}
	*chunk = append(*chunk, key[shared:]...)
	l.key = append(l.key[:0], key...)
	l.pages += p.pages()
	l.runs++
}

// join appends the runs of another level.
func (l *level) join(next *level) {
	l.chunks, l.key = append(l.chunks, next.chunks...), nil
	l.pages += next.pages
	l.runs += next.runs
}

// levelReader goes through the runs of a level.
type levelReader struct {
	page          // the present run
	key    []byte // its first key
	rest   []byte // of the present chunk
	chunks [][]byte
}

func (l *level) read() *levelReader {
	return &levelReader{page: page{id: l.first}, chunks: l.chunks}
}

// next moves to the next run, and reports whether there is one.
func (r *levelReader) next() bool {
	if len(r.rest) == 0 {
		if len(r.chunks) == 0 {
			return false
		}
		r.rest, r.chunks = r.chunks[0], r.chunks[1:]
	}
	r.id += r.pages
	r.count = int(r.number())
	r.pages = r.number()
	shared, more := r.number(), r.number()
	r.key, r.rest = append(r.key[:shared], r.rest[:more]...), r.rest[more:]
	return true
}

func (r *levelReader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	r.rest = r.rest[size:]
	return n
}
