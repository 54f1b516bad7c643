//go:build e2e

package platforms

import (
	"os"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/windows"

	"github.com/cairn-kv/cairn/test/process"
)

// listedProcess is a process that runs on this machine.
type listedProcess struct {
	id      int
	parent  int
	started int64
}

// listProcesses leaves out those that have ended in the meantime, and those that it may not open.
func listProcesses(t *testing.T) (all []listedProcess) {
	list, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	require.NoError(t, err)
	defer func() { _ = windows.CloseHandle(list) }()
	entry := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err = windows.Process32First(list, &entry); err == nil; {
		if started, err := startTime(entry.ProcessID); err == nil {
			all = append(all,
				listedProcess{int(entry.ProcessID), int(entry.ParentProcessID), started})
		}
		err = windows.Process32Next(list, &entry)
	}
	return all
}

func startTime(id uint32) (int64, error) {
	handle, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, id)
	if err != nil {
		return 0, err
	}
	defer func() { _ = windows.CloseHandle(handle) }()
	var started, unused windows.Filetime
	err = windows.GetProcessTimes(handle, &started, &unused, &unused, &unused)
	return started.Nanoseconds(), err
}

// descendants returns the IDs of all that a process has started.
//
// An orphan keeps the ID of its parent, and Windows soon gives that ID to a new process. So a
// process that is older than its supposed parent is some other program of the user.
func descendants(all []listedProcess, id int) (found []int) {
	for _, parent := range all {
		if parent.id != id {
			continue
		}
		for _, child := range all {
			if child.parent == id && child.started >= parent.started {
				found = append(append(found, child.id), descendants(all, child.id)...)
			}
		}
	}
	return found
}

// killTree ends a shell with all that it has started. Windows does not end the children itself.
func killTree(t *testing.T, shell *process.Server) {
	if !shell.Running() {
		return
	}
	for _, id := range descendants(listProcesses(t), shell.Pid()) {
		child, err := os.FindProcess(id)
		if err == nil && child.Kill() == nil { // it may have ended in the meantime
			_, _ = child.Wait()
		}
	}
	shell.Kill()
}

func TestAnOrphanIsNoChildOfTheProcessThatGotTheIDOfItsParent(t *testing.T) {
	all := []listedProcess{
		{id: 4, parent: 8, started: 1}, // the orphan
		{id: 8, parent: 2, started: 5},
		{id: 12, parent: 8, started: 5},
		{id: 16, parent: 12, started: 6},
		{id: 20, parent: 4, started: 7},
	}
	require.Equal(t, []int{12, 16}, descendants(all, 8))
}
