package process

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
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
	for range 5000 {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pids[0])) // it may have ended
		if !strings.Contains(string(status), "TracerPid:\t0\n") {
			return strace.Kill, nil
		}
		time.Sleep(2 * time.Millisecond)
	}
	strace.Kill()
	return nil, errors.New("process: strace does not attach: " + strace.Printed())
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
