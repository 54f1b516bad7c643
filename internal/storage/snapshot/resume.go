package snapshot

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// A receiver that was interrupted has the records below some key. Records never change, and all
// members have the same ones. So any later snapshot has these records too, except for those that a
// compaction has removed. A resumed stream has only their keys and checksums. The receiver compares
// them with its own records, so it trusts nothing that was left on its disk.

const (
	// sumEvery is the number of bytes of a value that get one checksum. Large values have many, so
	// that a sender is never silent for long.
	sumEvery = 256
	// maxDropped bounds the bytes of records that a receiver deletes. The sender waits meanwhile.
	maxDropped = 1 << 30
	// Deleted records count against the quota until the engine merges its tables. So they may be
	// 1/droppedShare of the kept ones, and fewDropped bytes more.
	droppedShare = 32
	fewDropped   = 1 << 20
)

var (
	errMismatch = errors.New("snapshot: the records of the interrupted transfer do not match " +
		"those of the sender; the next transfer begins anew")
	errCompacted = errors.New("snapshot: too many records of the interrupted transfer were " +
		"compacted; the next transfer begins anew")
)

func appendSums(b, value []byte) []byte {
	for len(value) > 0 {
		n := min(len(value), sumEvery)
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(value[:n], castagnoli))
		value = value[n:]
	}
	return b
}

// writeSums writes the checksums of the records below a key.
func (out *streamWriter) writeSums(v engine.View, below []byte) error {
	var sums []byte
	return out.section(engine.Key, func() error {
		return v.Scan(engine.Key, nil, below, func(key, value []byte) bool {
			sums = appendSums(sums[:0], value)
			return out.add(key, sums)
		})
	})
}

// keepListed reads what writeSums has written. Afterwards e has exactly these records, and nothing
// in the other spaces.
func (in *streamReader) keepListed(e engine.Engine) error {
	var sums []byte
	var kept, dropped int64 // bytes
	listed := in.next(engine.Key)
	err := filter(e, engine.Key, func(key, value []byte) (bool, error) {
		size := int64(len(key) + len(value))
		if !listed || bytes.Compare(key, in.key) < 0 {
			if dropped += size; dropped > maxDropped {
				return false, errCompacted
			}
			return false, cmp.Or(in.err, interruption(in.ctx.Err()))
		}
		kept += size
		sums = appendSums(sums[:0], value)
		if !bytes.Equal(key, in.key) || !bytes.Equal(sums, in.value) {
			return false, fmt.Errorf("%w (record %.20x)", errMismatch, in.key)
		}
		listed = in.next(engine.Key)
		return true, nil
	})
	switch err = cmp.Or(err, in.err); {
	case err != nil:
	case listed:
		err = errMismatch
	case dropped > kept/droppedShare+fewDropped:
		err = errCompacted
	}
	for _, s := range streamSpaces {
		if err == nil && s != engine.Key {
			err = filter(e, s, func(_, _ []byte) (bool, error) { return false, nil })
		}
	}
	return err
}

// filter deletes the pairs of a space that keep does not want. It deletes no ranges: the tables of
// later imports would overlap them, and the engine would copy these tables.
func filter(e engine.Engine, s engine.Space, keep func(key, value []byte) (bool, error)) error {
	v := e.View()
	defer v.Release()
	b := batches{e, e.NewBatch()}
	var err error
	unread := v.Scan(s, nil, nil, func(key, value []byte) bool {
		var wanted bool
		if wanted, err = keep(key, value); err == nil && !wanted {
			b.Delete(s, key)
			err = b.commitIfFull()
		}
		return err == nil
	})
	if err = cmp.Or(unread, err); err != nil {
		return err
	}
	return b.commit()
}
