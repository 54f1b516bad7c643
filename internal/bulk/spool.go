package bulk

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sort"

	"github.com/cairn-kv/cairn/client"
)

const (
	// PlanMemory is the size from which a spool goes to a temporary file.
	PlanMemory    = 4 << 20
	writeOverhead = 64 // bytes of memory
)

// Spool sorts any number of writes. Equal ones keep their order. It needs planMemory, and for each
// planMemory in its file one key and a small buffer.
type Spool struct {
	Order func(a, b Write) int // must not look at the values
	tail  []Write
	bytes int
	file  *os.File // nil while all fit into tail
	ends  []int64  // of the sorted runs in the file
}

func ByKey(a, b Write) int      { return cmp.Compare(a.Key, b.Key) }
func byCreation(a, b Write) int { return cmp.Compare(a.Created, b.Created) }

func (s *Spool) Add(w Write) error {
	s.tail, s.bytes = append(s.tail, w), s.bytes+len(w.Key)+len(w.Value)+writeOverhead
	if s.bytes < PlanMemory {
		return nil
	}
	if err := s.spill(); err != nil {
		return fmt.Errorf("%w. Set TMPDIR to a directory with space for these keys", err)
	}
	return nil
}

func (s *Spool) spill() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "cairn-plan-"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // a killed process leaves no values behind
	}
	slices.SortStableFunc(s.tail, s.Order)
	out := bufio.NewWriterSize(s.file, 64<<10)
	for _, w := range s.tail {
		writeSpooled(out, w)
	}
	if err := out.Flush(); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends, s.tail, s.bytes = append(s.ends, end), nil, 0
	return err
}

func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name()) // Windows does not remove an open file
	}
}

// Each calls fn for all writes, in order. It can be called again.
func (s *Spool) Each(fn func(Write) error) error {
	if s.file != nil {
		return s.merge(fn)
	}
	slices.SortStableFunc(s.tail, s.Order)
	for _, w := range s.tail {
		if err := fn(w); err != nil {
			return err
		}
	}
	return nil
}

// sortedRun reads one run. It has the next write without its value, so a merge holds no values.
type sortedRun struct {
	start     int64
	in        *bufio.Reader
	head      Write
	valueSize int64
}

func (s *Spool) merge(fn func(Write) error) error {
	var runs []*sortedRun // the one with the next write comes last
	advance := func(r *sortedRun) (err error) {
		if r.head, r.valueSize, err = readSpooled(r.in); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		runs = slices.Insert(runs, sort.Search(len(runs), func(i int) bool {
			o := runs[i]
			return cmp.Or(s.Order(o.head, r.head), cmp.Compare(o.start, r.start)) < 0
		}), r)
		return nil
	}
	start, err := int64(0), s.spill()
	for _, end := range s.ends {
		in := bufio.NewReader(io.NewSectionReader(s.file, start, end-start))
		err = cmp.Or(err, advance(&sortedRun{start: start, in: in}))
		start = end
	}
	for len(runs) > 0 && err == nil {
		r := runs[len(runs)-1]
		runs = runs[:len(runs)-1]
		w, value := r.head, make([]byte, r.valueSize)
		if _, err = io.ReadFull(r.in, value); err == nil {
			w.Value = string(value)
			err = cmp.Or(fn(w), advance(r))
		}
	}
	return err
}

// Restoring returns the write that gives a key an old value.
func Restoring(kv *client.KeyValue) Write {
	return Write{Key: string(kv.Key), Value: string(kv.Value), Lease: kv.Lease,
		Created: kv.CreateRevision}
}

// Keys returns the first write of each key of a spool that is sorted byKey.
func (s *Spool) Keys() KeyStream {
	return StreamOf(func(each func(*client.KeyValue) error) error {
		last := ""
		return s.Each(func(w Write) error {
			if w.Key == last {
				return nil
			}
			last = w.Key
			return each(&client.KeyValue{Key: []byte(w.Key), Value: []byte(w.Value), Lease: w.Lease,
				CreateRevision: w.Created})
		})
	})
}
