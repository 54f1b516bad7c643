//go:build unix

package supervise

import (
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// family has the processes of one program.
type family struct {
	members map[int]bool
	// strangers are the children that this process had before: the daemons of earlier programs, and
	// the jobs of a shell that has become cairn.
	strangers []int
}

// newFamily comes before the start of the program. From now on, its orphans stay in the family.
func newFamily() *family {
	f := &family{members: map[int]bool{}}
	if reapsAll() {
		adoptOrphans()
		reaper.Lock()
		defer reaper.Unlock()
		if !reap() {
			f.strangers = processTree()(os.Getpid())
		}
	}
	return f
}

// refresh adds new descendants, and drops those that have ended. Known ones stay if they get
// another parent.
func (f *family) refresh() {
	reaper.Lock() // so a child that forks and ends meanwhile still counts
	defer reaper.Unlock()
	if reapsAll() && reap() {
		clear(f.members)
		return
	}
	maps.DeleteFunc(f.members, func(pid int, _ bool) bool {
		return unix.Kill(pid, 0) == unix.ESRCH
	})
	childrenOf := processTree()
	next := slices.Collect(maps.Keys(f.members))
	if reapsAll() {
		next = append(next, os.Getpid())
	}
	for ; len(next) > 0; next = next[1:] {
		for _, pid := range childrenOf(next[0]) {
			if !f.members[pid] && !slices.Contains(f.strangers, pid) {
				f.members[pid], next = true, append(next, pid)
			}
		}
	}
}

func (f *family) all() []int { return slices.Sorted(maps.Keys(f.members)) }

// signal begins with the oldest processes, as far as their IDs tell. A shell would otherwise see
// its child end, and start the next command.
func (f *family) signal(sig unix.Signal) {
	for _, pid := range f.all() {
		_ = unix.Kill(pid, sig) // the keeper waits also for a process of another user
	}
}

func (f *family) inSession(session int) []int {
	return slices.DeleteFunc(f.all(), func(pid int) bool {
		id, err := unix.Getsid(pid)
		return err == nil && id != session
	})
}
