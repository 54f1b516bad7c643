//go:build unix

package supervise

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
)

// execute calls start, which is execve(2) in some form, as a shell does: a file without "#!" is a
// script for sh. Its error names the cause.
func execute(path string, args []string, start func(path string, args []string) error) error {
	err := start(path, args)
	if errors.Is(err, syscall.ENOEXEC) && isText(headOf(path)) {
		err = start("/bin/sh", slices.Concat([]string{"sh", "--", path}, args[1:]))
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case 0:
		return err
	case syscall.E2BIG:
		err = TooLarge()
	case syscall.ENOEXEC:
		err = errors.New("it is no program for this system and processor")
	case syscall.ENOENT: // Find has seen the file
		err = fmt.Errorf("its loader or interpreter is missing, as for a program of another "+
			"distribution: %w", errno)
	default:
		err = errno
	}
	return fmt.Errorf("cannot start %s: %w", args[0], err)
}

func isText(head []byte) bool {
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return !bytes.Contains(line, []byte{0})
}

// Replace replaces this process by a program, which so gets the process ID, all signals and the
// terminal. It returns only if the program cannot start.
func Replace(args, environ []string) Result {
	path, err := Find(args[0])
	if err != nil {
		return NotStarted(err)
	}
	if isMainProcess() {
		ignorePipe()
	}
	environ = environFor(args, environ, os.Environ())
	environ = (&exec.Cmd{Env: append([]string{}, environ...)}).Environ() // each name once
	return NotStarted(execute(path, args, func(path string, args []string) error {
		return syscall.Exec(path, args, environ)
	}))
}

// ignorePipe lets the next programs inherit that SIGPIPE is ignored, as systemd starts each service
// by default. Go has replaced what this process has inherited, and does not tell what it was.
func ignorePipe() { signal.Ignore(syscall.SIGPIPE) }

// With socket activation, a program takes the sockets only if LISTEN_PID has its own process ID. Go
// cannot set a variable between fork and exec. So a launcher sets it, and becomes the program.

// launcherMark stands before each variable, so that none acts on the launcher.
const launcherMark = "_"

// hasSockets reports whether a process manager has passed sockets to this process.
func hasSockets(environ []string) bool {
	return valueOf(environ, "LISTEN_PID") == strconv.Itoa(os.Getpid())
}

func throughLauncher(cmd *exec.Cmd, ignoresPipe bool) error {
	self, err := ownProgram()
	if err != nil {
		return err
	}
	marked := without(cmd.Environ(), "LISTEN_PID", "LISTEN_PIDFDID")
	for i := range marked {
		marked[i] = launcherMark + marked[i]
	}
	cmd.Args = slices.Concat([]string{launcherName, strconv.FormatBool(ignoresPipe), cmd.Path},
		cmd.Args)
	cmd.Path, cmd.Env = self, marked
	return nil
}

// runLauncher gets ignoresPipe, the path and the arguments. It returns only after a failure.
func runLauncher(line []string) (code int) {
	if len(line) < 3 {
		return codeCannotStart
	}
	if line[0] == "true" {
		ignorePipe()
	}
	environ := []string{"LISTEN_PID=" + strconv.Itoa(os.Getpid())}
	for _, marked := range os.Environ() {
		environ = append(environ, marked[len(launcherMark):])
	}
	r := NotStarted(execute(line[1], line[2:], func(path string, args []string) error {
		return syscall.Exec(path, args, environ)
	}))
	_, _ = fmt.Fprintln(os.Stderr, "Error:", r.Failure)
	return r.Code
}
