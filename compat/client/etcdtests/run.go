package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// test is a test or an example of etcd.
type test struct {
	folder  string // in the module
	name    string
	outcome outcome
}

// pkg returns the folder from clientv3 on.
func (t *test) pkg() string { return strings.TrimPrefix(t.folder, "integration/") }

func (t *test) String() string { return t.pkg() + "/" + t.name }

// testProgram is the name of the compiled tests in each folder.
const testProgram = "tests"

// runTests sets the outcome of each test. Each one has its own process, so a test that hangs or
// panics ends no other.
func runTests(ctx context.Context, module string, tests []*test) (err error) {
	if err := compile(module, tests); err != nil {
		return err
	}
	// The tests have limits on real time, and a disk can take seconds for a sync.
	data, err := os.MkdirTemp("/dev/shm", "etcdtests")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(data)) }()
	var running errgroup.Group
	running.SetLimit(*parallel)
	for _, t := range tests {
		if leftOut[t.name] != "" {
			t.outcome = omitted
			continue
		}
		running.Go(func() error { return t.run(ctx, module, data) })
	}
	return running.Wait()
}

func compile(module string, tests []*test) error {
	compiled := map[string]bool{}
	for _, t := range tests {
		if compiled[t.folder] {
			continue
		}
		compiled[t.folder] = true
		cmd := goCommand(filepath.Join(module, t.folder), "test", "-c", "-vet=off", "-mod=mod",
			"-o", testProgram)
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("compile %s: %w", t.pkg(), err)
		}
	}
	return nil
}

func (t *test) run(ctx context.Context, module, data string) error {
	// The limit only ends a test that hangs. The longest one sleeps for about a minute.
	cmd := exec.CommandContext(ctx, "./"+testProgram, "-test.v", "-test.timeout=5m",
		"-test.run=^"+t.name+"$")
	cmd.Dir = filepath.Join(module, t.folder)
	cmd.Env = append(os.Environ(), "SERVER="+*server, "TMPDIR="+data)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it ends its members
	began := time.Now()
	output, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	passes := err == nil && bytes.Contains(output, []byte("--- PASS: "+t.name+" "))
	t.outcome = judge(passes, string(output), differences[t.name])
	if t.outcome.isFault() || *verbose {
		fmt.Printf("==== %s: %s after %.1f s\n%s\n", t, t.outcome, time.Since(began).Seconds(), output)
	}
	return nil
}
