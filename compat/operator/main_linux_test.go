package operator

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/cairn-kv/cairn/test/process"
)

// ownMounts is set in a process whose mounts end with it.
const ownMounts = "CAIRN_TEST_OWN_MOUNTS"

func TestMain(m *testing.M) {
	if os.Getenv(ownMounts) != "" || os.Geteuid() != 0 {
		os.Exit(process.Main(m))
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), ownMounts+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS,
		Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}
