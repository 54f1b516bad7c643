package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/base/pace"
)

const (
	hugePage = 2 << 20
	// One call of collapse ends after collapseFor, or after it has looked at collapseBytes.
	collapseFor   = 100 * time.Millisecond
	collapseBytes = 1 << 30
	// The Go runtime splits a huge page when it frees a part of it. So each gets another try.
	collapseAgain = time.Minute
)

// hugePages moves the heap into huge pages, which saves the processor many translations of
// addresses. See docs/decisions/0022.
//
// It does not ask the kernel for huge pages at page faults: then a request would wait while the
// kernel searches for one. It takes only memory that is in use, so the process hardly grows.
type hugePages struct {
	next  uintptr          // the address at which collapse goes on
	done  map[uintptr]bool // parts that need no call; at most one entry for each part of the heap
	since time.Time        // when done was empty
}

// collapse turns some parts of the heap into huge pages. A part stays as it is if the kernel is
// older than 6.1, or has no huge page.
func (p *hugePages) collapse() {
	if !hugePagesAllowed() {
		return
	}
	from, to := heapAddresses()
	from, to = (from+hugePage-1)&^(hugePage-1), to&^(hugePage-1)
	began := time.Now()
	if began.Sub(p.since) > collapseAgain {
		p.done, p.since = map[uintptr]bool{}, began
	}
	// Only a busy member gets here. So the pacer gets a number that changes, and always pauses.
	pacer := pace.New(func() uint64 { return uint64(p.next) })
	for n := uintptr(0); from+n < to && n < collapseBytes; n += hugePage {
		if p.next < from || p.next >= to {
			p.next = from
		}
		at := p.next
		if p.next += hugePage; p.done[at] || !inUse(at) {
			continue
		}
		step := time.Now()
		_, _, err := unix.Syscall(unix.SYS_MADVISE, at, hugePage, unix.MADV_COLLAPSE)
		p.done[at] = err == 0 || err == unix.EINVAL // EINVAL: the kernel is too old
		if err == unix.ENOMEM || time.Since(began) > collapseFor {
			return
		}
		time.Sleep(pacer.Pause(step)) // while the kernel copies a part, nobody can use it
	}
}

// hugePagesAllowed follows the setting of the machine, which MADV_COLLAPSE itself ignores.
func hugePagesAllowed() bool {
	setting, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	return err == nil && !bytes.Contains(setting, []byte("[never]")) && os.Getpagesize() == 4096
}

// inHeap is an object in the heap.
var inHeap = bytes.Clone(make([]byte, 64))

// heapAddresses returns the mapping that has the heap, or two zeros.
func heapAddresses() (from, to uintptr) {
	maps, _ := os.ReadFile("/proc/self/maps")
	at := uintptr(unsafe.Pointer(&inHeap[0]))
	for line := range strings.Lines(string(maps)) {
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil && from <= at && at < to {
			return from, to
		}
	}
	return 0, 0
}

// inUse reports whether nearly all small pages of the huge page at an address are in memory.
func inUse(at uintptr) bool {
	var pages [hugePage / 4096]byte
	_, _, err := unix.Syscall(unix.SYS_MINCORE, at, hugePage, uintptr(unsafe.Pointer(&pages)))
	return err == 0 && bytes.Count(pages[:], []byte{1}) >= len(pages)*15/16
}
