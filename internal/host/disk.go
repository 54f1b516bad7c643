package host

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// disk is a measurement of the file system of a directory.
type disk struct {
	replica.Disk
	dir string
}

// diskGauge measures the disks of a member. The replica decides what fits.
type diskGauge struct {
	fs      vfs.FS
	dataDir string
	log     *wal.Log
	shared  *replica.Shared
	logger  *slog.Logger
	now     func() time.Duration
	pause   func(context.Context, time.Duration) error

	fuller atomic.Pointer[disk] // nil if not known
}

// measure returns nil if the file system cannot tell.
func (g *diskGauge) measure(dir string) *disk {
	u, err := g.fs.GetDiskUsage(dir)
	if err != nil {
		return nil
	}
	return &disk{replica.Disk{Free: u.AvailBytes, Total: u.TotalBytes}, dir}
}

// check tells the replica of the fuller disk: that of the database, or that of the log.
func (g *diskGauge) check() {
	d, log := g.measure(g.dataDir), g.measure(g.log.Dir())
	if d == nil || log != nil && log.Spare() < d.Spare() {
		d = log
	}
	if d == nil {
		return
	}
	switch g.fuller.Store(d); {
	case !g.shared.MeasuredDisk(d.Disk):
	case d.Spare() < 0:
		g.logger.Error("the disk is nearly full: this member refuses writes until it has space",
			"available-bytes", d.Free, "dir", d.dir)
	default:
		g.logger.Info("the disk has space again", "available-bytes", d.Free, "dir", d.dir)
	}
}

// awaitSpace is what the log and the engine call when a write does not fit on the disk. It returns
// false if the member stops.
func (h *Host) awaitSpace() bool {
	h.disks.check() // the flusher may wait, too
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.OutOfSpace(h.now()) }})
	return h.pause(h.life.ctx, replica.RetryFullDisk) == nil
}

// Disk describes the fuller disk of this member, in bytes. total is 0 if nothing is known.
func (h *Host) Disk() (dir string, free, total uint64) {
	if d := h.disks.fuller.Load(); d != nil {
		return d.dir, d.Free, d.Total
	}
	return "", 0, 0
}

// DiskFull reports whether this member refuses writes until a disk has space again.
func (h *Host) DiskFull() bool {
	return h.shared.DiskFull() || h.Failed() == wire.ErrNoSpace
}
