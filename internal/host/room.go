package host

import (
	"bufio"
	"context"
	"errors"
	"io"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

var errNoRoom = errors.New("cairn: the disk has no space for the database of another member " +
	"beside the present one: free some space, or replace this member by an empty one")

// checkRoomEvery is the number of received bytes between two looks at the disk.
const checkRoomEvery = 16 << 20

// refuseWithoutRoom returns errNoRoom while the member lacks room.
func (h *Host) refuseWithoutRoom(ctx context.Context) error {
	after, refuse := h.shared.RefusesSnapshots(h.now())
	if !refuse {
		return nil
	}
	return errors.Join(errNoRoom, h.pause(ctx, after))
}

// whileDiskHasRoom returns a reader that fails before a received database fills the disk.
func (h *Host) whileDiskHasRoom(r io.Reader) io.Reader {
	return &roomReader{in: bufio.NewReader(r), host: h,
		Reception: replica.Reception{Began: h.now()}}
}

type roomReader struct {
	in   *bufio.Reader
	host *Host
	replica.Reception
	checked uint64 // the value of Bytes at the last look at the disk
}

func (r *roomReader) Read(b []byte) (n int, err error) {
	switch {
	case r.Bytes == 0:
		r.Stream, err = snapshot.IsStream(r.in)
	case r.Bytes >= r.checked+checkRoomEvery:
		err = r.check()
	}
	if err == nil {
		n, err = r.in.Read(b)
		r.Bytes += uint64(n)
	}
	return n, err
}

func (r *roomReader) check() error {
	h := r.host
	d := h.measureDisk(h.cfg.DataDir)
	if d != nil && !h.shared.MayReceiveMore(h.now(), r.Reception, d.Disk) {
		return errNoRoom
	}
	r.checked = r.Bytes
	return nil
}
