//go:build unix

package supervise

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

// The names of the helpers, as ps shows them.
const (
	supervisorName = "cairn-supervisor"
	launcherName   = "cairn-launcher"
)

// The supervisor does not wait for main, so Go sets up neither gRPC nor the server for it. "lock"
// waits for that start. It holds only while this package imports none of them.
func init() {
	if len(os.Args) == 0 || os.Args[0] != supervisorName {
		return
	}
	ownsProcess = true
	go func() { // this goroutine is locked to its thread, which would slow down each task
		runSupervisor()
		os.Exit(0)
	}()
	select {}
}

func runHelper() {
	if os.Args[0] == launcherName {
		os.Exit(runLauncher(os.Args[1:]))
	}
}

// endBy ends this process by the signal that has ended its program. A shell shows both as 128 plus
// the number. But systemd takes the signal for a clean stop, and that exit code for a failure.
func endBy(sig syscall.Signal) {
	if sig == syscall.SIGQUIT || sig == syscall.SIGABRT || os.Getpid() == 1 {
		return // Go would print its goroutines, and process 1 cannot end by its own signal
	}
	signal.Reset(sig)
	_ = syscall.Kill(os.Getpid(), sig)
	time.Sleep(doubtWindow) // another thread may handle it; it is lost if the parent has ignored it
}
