package diskqueue

import (
	"os"
	"sync"
)

// disks has a queue for each device with a running log. The device decides, and not the owner of a
// file: an archive may share the disk of the log, and the database may have another one.
var disks = struct {
	sync.Mutex
	queues map[uint64]*Queue
	logs   map[uint64]int // a process can run several members
}{queues: map[uint64]*Queue{}, logs: map[uint64]int{}}

// File is an open file of the operating system, or one with an invalid descriptor.
type File interface{ Fd() uintptr }

// ForLog gives the disk of a log's directory a queue, until release is called. The queue is nil if
// the system cannot tell which disk that is.
func ForLog(dir string) (q *Queue, release func()) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, func() {}
	}
	device, known := deviceOf(f)
	_ = f.Close() // nothing was written
	if !known {
		return nil, func() {}
	}
	disks.Lock()
	defer disks.Unlock()
	if disks.logs[device] == 0 {
		disks.queues[device] = newQueue()
	}
	disks.logs[device]++
	return disks.queues[device], func() {
		disks.Lock()
		defer disks.Unlock()
		disks.logs[device]--
		if disks.logs[device] == 0 {
			delete(disks.queues, device)
			delete(disks.logs, device)
		}
	}
}

// Of returns the queue of a file's disk, or nil if no log of this process runs there.
func Of(f File) *Queue {
	device, known := deviceOf(f)
	if !known {
		return nil
	}
	disks.Lock()
	defer disks.Unlock()
	return disks.queues[device]
}
