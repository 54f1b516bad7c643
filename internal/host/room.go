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
func (g *diskGauge) refuseWithoutRoom(ctx context.Context) error {
	after, refuse := g.shared.RefusesSnapshots(g.now())
	if !refuse {
		return nil
	}
	return errors.Join(errNoRoom, g.pause(ctx, after))
}

// whileDiskHasRoom returns a reader that fails before a received database fills the disk.
func (g *diskGauge) whileDiskHasRoom(r io.Reader) io.Reader {
	return &roomReader{in: bufio.NewReader(r), disks: g,
		Reception: replica.Reception{Began: g.now()}}
}

type roomReader struct {
	in    *bufio.Reader
	disks *diskGauge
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
	g := r.disks
	d := g.measure(g.dataDir)
	if d != nil && !g.shared.MayReceiveMore(g.now(), r.Reception, d.Disk) {
		return errNoRoom
	}
	r.checked = r.Bytes
	return nil
}
