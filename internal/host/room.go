package host

import (
	"bufio"
	"context"
	"errors"
	"io"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

var errNoRoom = errors.New("cairn: the disk has no space for the database of another member " +
	"beside the present one: free some space, or replace this member by an empty one")

const (
	// checkRoomEvery is the number of received bytes between two looks at the disk.
	checkRoomEvery = 16 << 20
	// After errNoRoom, a member refuses snapshots for noRoomPause times as long as the try took,
	// up to maxNoRoomPause. An operator may have freed space by then.
	noRoomPause    = 4
	maxNoRoomPause = 10 * time.Minute
	// A refusal takes so long, because the leader tries again at once.
	refuseAfter = 2 * time.Second
)

// lacksRoom is true during the pause after a database did not fit.
func (h *Host) lacksRoom() bool { return h.now() < time.Duration(h.received.noRoomUntil.Load()) }

// refuseWithoutRoom returns errNoRoom while the member lacks room.
func (h *Host) refuseWithoutRoom(ctx context.Context) error {
	if !h.lacksRoom() {
		return nil
	}
	return errors.Join(errNoRoom, h.pause(ctx, refuseAfter))
}

// whileDiskHasRoom returns a reader that fails before a received database fills the disk.
func (h *Host) whileDiskHasRoom(r io.Reader) io.Reader {
	return &roomReader{in: bufio.NewReader(r), host: h, began: h.now()}
}

type roomReader struct {
	in      *bufio.Reader
	host    *Host
	began   time.Duration
	stream  bool   // in has a stream of pairs, and no file
	read    uint64 // bytes
	checked uint64 // the value of read at the last look at the disk
}

func (r *roomReader) Read(b []byte) (n int, err error) {
	switch {
	case r.read == 0:
		r.stream, err = snapshot.IsStream(r.in)
	case r.read >= r.checked+checkRoomEvery:
		err = r.check()
	}
	if err == nil {
		n, err = r.in.Read(b)
		r.read += uint64(n)
	}
	return n, err
}

func (r *roomReader) check() error {
	h, needed := r.host, uint64(0)
	if !r.stream {
		needed += r.read // the database is made beside the file
	}
	if d := h.measureDisk(h.cfg.DataDir); d != nil && d.Free < needed+d.ReceiveReserve() {
		pause := min(noRoomPause*(h.now()-r.began), maxNoRoomPause)
		h.received.noRoomUntil.Store(int64(h.now() + pause))
		return errNoRoom
	}
	r.checked = r.read
	return nil
}
