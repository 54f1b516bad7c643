//go:build unix

// Command reserve reserves ports for a shell script.
//
//	reserve PID N
//
// It prints N ports of 127.0.0.1 and returns. A copy of it stays in the background and keeps the
// ports until the process PID, the script, has ended.
package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

const inBackground = "CAIRN_RESERVE_IN_BACKGROUND"

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "reserve:", err)
		os.Exit(1)
	}
}

func run() error {
	if len(os.Args) != 3 {
		return fmt.Errorf("usage: reserve PID N")
	}
	pid, err := strconv.Atoi(os.Args[1])
	if err != nil {
		return fmt.Errorf("the first argument must be a process ID: %w", err)
	}
	n, err := strconv.Atoi(os.Args[2])
	if err != nil {
		return fmt.Errorf("the second argument must be the number of ports: %w", err)
	}
	if os.Getenv(inBackground) == "" {
		return startCopy()
	}
	if err := printPorts(n); err != nil {
		return err
	}
	if err := os.Stdout.Close(); err != nil { // the copy's parent waits for it
		return err
	}
	for syscall.Kill(pid, 0) == nil {
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

func printPorts(n int) error {
	if os.Getenv("PORTS_IN_A_ROW") != "" {
		first, err := ports.Block(n)
		for i := 0; i < n && err == nil; i++ {
			fmt.Println(first + i)
		}
		return err
	}
	for range n {
		addr, err := ports.Addr()
		if err != nil {
			return err
		}
		fmt.Println(strings.TrimPrefix(addr, "127.0.0.1:"))
	}
	return nil
}

// startCopy starts this program once more, in a session of its own, and passes on the ports that it
// prints.
func startCopy() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), inBackground+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	_, err = io.Copy(os.Stdout, out)
	return err
}
