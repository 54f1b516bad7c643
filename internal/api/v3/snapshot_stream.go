package v3

import (
	"hash"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Field numbers of SnapshotResponse.
const (
	snapshotRemaining = 2
	snapshotBlob      = 3
	snapshotVersion   = 4
)

// snapshotWriter cuts a database file into the messages of a snapshot stream. It copies the file
// straight into the buffers that gRPC sends.
type snapshotWriter struct {
	st      grpc.ServerStream
	version string // version of the file's schema
	left    uint64 // bytes of the file behind the open message
	sum     hash.Hash
	message *wire.Builder // the open message
	missing int           // bytes that its blob lacks; 0 if no message is open
}

func (w *snapshotWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if w.missing == 0 {
			if w.left == 0 {
				return 0, io.ErrShortWrite
			}
			w.open()
		}
		part := rest[:min(len(rest), w.missing)]
		rest = rest[len(part):]
		w.sum.Write(part)
		w.message.SetBuf(append(w.message.Buf(), part...))
		if w.missing -= len(part); w.missing == 0 {
			if err := w.st.SendMsg(w.message.Frame()); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

// open begins a message. Its blob comes last.
func (w *snapshotWriter) open() {
	size := min(w.left, snapshotChunk)
	w.left -= size
	w.missing = int(size)
	w.message = wire.NewBuilder(snapshotChunk)
	w.message.Uint(snapshotRemaining, w.left)
	b := protowire.AppendTag(w.message.Buf(), snapshotVersion, protowire.BytesType)
	b = protowire.AppendString(b, w.version)
	b = protowire.AppendTag(b, snapshotBlob, protowire.BytesType)
	w.message.SetBuf(protowire.AppendVarint(b, size))
}

// revisionCuts cuts the records up to a revision into parts with equally many revisions.
func revisionCuts(rev int64) (cuts [][]byte) {
	const parts, smallest = 16, 256
	step := max(rev/parts, smallest)
	for i := int64(1); i < rev/step; i++ {
		cuts = append(cuts, wire.AppendRevKey(nil, wire.Rev{Main: i * step}, false))
	}
	return cuts
}
