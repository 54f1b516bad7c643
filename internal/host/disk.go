package host

import (
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/wire"
)

// disk is a measurement of the file system of a directory.
type disk struct {
	replica.Disk
	dir string
}

// measureDisk returns nil if the file system cannot tell.
func (h *Host) measureDisk(dir string) *disk {
	u, err := h.cfg.FS.GetDiskUsage(dir)
	if err != nil {
		return nil
	}
	return &disk{replica.Disk{Free: u.AvailBytes, Total: u.TotalBytes}, dir}
}

// checkDisk tells the replica of the fuller disk: that of the database, or that of the log.
func (h *Host) checkDisk() {
	d, log := h.measureDisk(h.cfg.DataDir), h.measureDisk(h.log.wal.Dir())
	if d == nil || log != nil && log.Spare() < d.Spare() {
		d = log
	}
	if d == nil {
		return
	}
	switch h.space.disk.Store(d); {
	case !h.shared.MeasuredDisk(d.Disk):
	case d.Spare() < 0:
		h.cfg.Logger.Error("the disk is nearly full: this member refuses writes until it has space",
			"available-bytes", d.Free, "dir", d.dir)
	default:
		h.cfg.Logger.Info("the disk has space again", "available-bytes", d.Free, "dir", d.dir)
	}
}

// awaitSpace is what the log and the engine call when a write does not fit on the disk. It returns
// false if the member stops.
func (h *Host) awaitSpace() bool {
	h.checkDisk() // the flusher may wait, too
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.OutOfSpace(h.now()) }})
	return h.pause(h.life.ctx, replica.RetryFullDisk) == nil
}

// Disk describes the fuller disk of this member, in bytes. total is 0 if nothing is known.
func (h *Host) Disk() (dir string, free, total uint64) {
	if d := h.space.disk.Load(); d != nil {
		return d.dir, d.Free, d.Total
	}
	return "", 0, 0
}

// DiskFull reports whether this member refuses writes until a disk has space again.
func (h *Host) DiskFull() bool {
	return h.shared.DiskFull() || h.Failed() == wire.ErrNoSpace
}
