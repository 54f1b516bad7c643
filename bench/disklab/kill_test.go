//go:build e2e

package disklab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/child"
	"github.com/cairn-kv/cairn/test/testtime"
)

// victimVariable makes the test program a run that waits for its kill.
const victimVariable = "DISKLAB_VICTIM"

// writeUntilKilled keeps two disks busy, and stops a third one between its attachment and its
// mount. It then prints its process ID and its directory.
func writeUntilKilled() error {
	for _, fileSystem := range []FileSystem{Ext4, XFS} {
		d, err := lab.NewDisk(fileSystem)
		if err != nil {
			return err
		}
		if err := d.SetModel(Poor); err != nil {
			return err
		}
		f, err := os.Create(filepath.Join(d.Dir, "own"))
		if err != nil {
			return err
		}
		if _, err := f.Write(make([]byte, 50e6)); err != nil {
			return err
		}
		go func() { _ = f.Sync() }() // takes seconds, and the kill interrupts it
		_, err = child.Start(exec.Command("dd", "if=/dev/zero", "of="+d.Dir+"/child", "oflag=sync"))
		if err != nil {
			return err
		}
	}
	d := &Disk{lab: lab, name: fmt.Sprintf("disk-%d-unmounted", os.Getpid())}
	if err := d.call("Add"); err != nil {
		return err
	}
	return d.withLoop(func(string) error {
		fmt.Println(os.Getpid(), filepath.Dir(lab.Dir))
		sleep(testtime.Patience)
		return os.ErrDeadlineExceeded
	})
}

// filesWith returns the files that match a pattern and contain a text.
func filesWith(pattern, text string) (found []string) {
	files, _ := filepath.Glob(pattern) // the patterns are valid
	for _, file := range files {
		content, _ := os.ReadFile(file) // processes and devices come and go
		if strings.Contains(string(content), text) {
			found = append(found, file)
		}
	}
	return found
}

func TestAKilledRunLeavesNothing(t *testing.T) {
	for _, victim := range []string{"server", "user", "both"} {
		t.Run(victim, func(t *testing.T) {
			cmd := exec.Command(os.Args[0])
			cmd.Env, cmd.Stderr = append(os.Environ(), victimVariable+"=1"), os.Stderr
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
			out, err := cmd.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, cmd.Start())
			server, user, dir := cmd.Process.Pid, 0, ""
			_, err = fmt.Fscan(out, &user, &dir)
			require.NoError(t, err)

			// Other labs can run on this machine, so only the names of this one count.
			disk := fmt.Sprintf("/disk-%d-", user)
			devices := func() []string { return filesWith("/sys/block/*/loop/backing_file", disk) }
			mounts := func() []string { return filesWith("/proc/[0-9]*/mounts", dir) }
			require.Len(t, devices(), 3)
			require.NotEmpty(t, mounts())

			pid := map[string]int{"server": server, "user": user, "both": -server}[victim]
			require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
			testtime.UntilNoError(t, "the removal of the lab", func() error {
				_, err := os.Lstat(dir)
				if len(devices()) > 0 || len(mounts()) > 0 || !os.IsNotExist(err) {
					return fmt.Errorf("devices %v, mounts %v, folder: %v", devices(), mounts(), err)
				}
				return nil
			})
			require.Error(t, cmd.Wait())
		})
	}
}
