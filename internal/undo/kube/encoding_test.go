package kube

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// frame returns a frame with a right checksum.
func frame(algorithm byte, body []byte) []byte {
	head := append([]byte(frameMagic), algorithm)
	sum := crc32.Checksum(slices.Concat(head, body), castagnoli)
	return append(binary.LittleEndian.AppendUint32(head, sum), body...)
}

func deflated(t *testing.T, declared int, plain []byte) []byte {
	b := bytes.NewBuffer(binary.AppendUvarint(nil, uint64(declared)))
	w, err := flate.NewWriter(b, 1)
	require.NoError(t, err)
	_, err = w.Write(plain)
	require.NoError(t, errors.Join(err, w.Close()))
	return frame(1, b.Bytes())
}

// The packages compression and cbor of Kubernetes 1.38 have written these files.
func TestCompressedValuesAndCBOR(t *testing.T) {
	require.Equal(t, stored(t, "replicaset"), Expand(stored(t, "replicaset.deflated")))
	require.Equal(t, Compressed, FormOf(stored(t, "replicaset.deflated")))
	for _, name := range []string{"widget.cbor", "widget.cbor.deflated"} {
		require.JSONEq(t, string(stored(t, "widget")), string(Expand(stored(t, name))))
		require.Equal(t, Decode(stored(t, "widget")).Metadata(), Decode(stored(t, name)).Metadata())
	}
	require.Equal(t, "Service", Decode(frame(0, stored(t, "service"))).Kind)
}

func TestDamagedAndOversizedValuesStayAsTheyAre(t *testing.T) {
	zeros := make([]byte, maxExpanded+1)
	require.Len(t, Expand(deflated(t, maxExpanded, zeros[1:])), maxExpanded)
	flipped := frame(0, stored(t, "service"))
	flipped[20]++
	for _, value := range [][]byte{
		flipped, frame(2, stored(t, "service")), frame(1, nil),
		deflated(t, len(zeros), zeros), deflated(t, 10, zeros), deflated(t, 10, zeros[:9]),
		[]byte(cborMagic + "\x9a\x7f\xff\xff\xff"), // a list that declares 2 billion elements
		[]byte(cborMagic + strings.Repeat("\x81", 100_000) + "\x00"),
	} {
		require.Equal(t, value, Expand(value))
		require.Zero(t, Decode(value))
	}
}

func FuzzExpand(f *testing.F) {
	f.Add(byte(0), stored(f, "widget.cbor"))
	f.Add(byte(1), stored(f, "widget.cbor.deflated")[frameHeader:])
	f.Add(byte(1), stored(f, "replicaset.deflated")[frameHeader:])
	f.Fuzz(func(t *testing.T, algorithm byte, body []byte) {
		value := frame(algorithm, body)
		plain, _ := unframe(value)
		require.LessOrEqual(t, len(plain), max(len(body), maxExpanded+1))
		require.LessOrEqual(t, len(Expand(value)), max(len(value), 16*len(plain))) // JSON is longer
		o := Decode(value)
		_, _, _, _ = o.Backends(), o.Finished(), o.Versions(), o.ClaimKey()
	})
}
