package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/test/testtime"
)

// ChangeSyncs applies an injection of strace to the syncs of child processes, until undo is called.
func ChangeSyncs(how string, pids ...int) (undo func(), err error) {
	return ChangeSyncsOf(nil, how, pids...)
}

// ChangeSyncsOf is ChangeSyncs for some files, which need not exist yet. nil stands for all.
func ChangeSyncsOf(files []string, how string, pids ...int) (undo func(), err error) {
	command := []string{"strace", "-f", "-qq", "-o", os.DevNull,
		"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:" + how}
	for _, file := range files {
		command = append(command, "-P", file)
	}
	for _, pid := range pids {
		command = append(command, "-p", fmt.Sprint(pid))
	}
	strace := &Server{}
	if err := strace.Exec(command...); err != nil {
		return nil, err
	}
	ctx, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	err = testtime.Poll(ctx, func() error {
		if !slices.ContainsFunc(pids, hasUntracedThread) {
			return nil
		}
		if !strace.Running() {
			giveUp()
		}
		return errors.New("process: strace does not attach: " + strace.Printed())
	})
	if err != nil {
		strace.Kill()
		return nil, err
	}
	return strace.Kill, nil
}

// hasUntracedThread reports whether a sync of the process could still escape strace, which attaches
// to one thread after the other.
func hasUntracedThread(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	return slices.ContainsFunc(threads, func(file string) bool {
		status, _ := os.ReadFile(file) // the fault may have ended the process
		isZombie := bytes.Contains(status, []byte("State:\tZ"))
		return !isZombie && bytes.Contains(status, []byte("TracerPid:\t0\n"))
	})
}

// BurnCPU keeps a number of processes busy, until undo is called.
func BurnCPU(processes int) (undo func(), err error) {
	busy := make([]Server, processes)
	undo = func() {
		for i := range busy {
			busy[i].Kill()
		}
	}
	for i := range busy {
		if err := busy[i].Exec("sh", "-c", "while :; do :; done"); err != nil {
			undo()
			return nil, err
		}
	}
	return undo, nil
}
