package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"

	"github.com/cairn-kv/cairn/compat/process"
)

// program is a server's executable.
type program struct {
	process.Program
	name string // with the version
}

// etcdctlVariable names etcd's etcdctl.
const etcdctlVariable = "ETCDCTL_PROGRAM"

// buildPrograms builds what the variables do not name, and sets them.
func buildPrograms() error {
	if *alone || *against != "" {
		cairn, err := process.BuildCairn()
		return errors.Join(err, os.Setenv("CAIRN_PROGRAM", cairn.Path))
	}
	etcd, cairn, err := process.Build()
	etcdctl := os.Getenv(etcdctlVariable)
	if err == nil && etcdctl == "" {
		etcdctl, err = process.Tool("etcdctl")
	}
	return errors.Join(err, os.Setenv("CAIRN_PROGRAM", cairn.Path),
		os.Setenv("ETCD_PROGRAM", etcd.Path), os.Setenv(etcdctlVariable, etcdctl))
}

var versionLine = regexp.MustCompile(`(?m)^(etcd|cairn) Version: ([^,\s]+)`)

// findPrograms returns cairn, and then the server that it is compared with, if there is one.
func findPrograms() (all []program, err error) {
	paths := []string{os.Getenv("CAIRN_PROGRAM")}
	if !*alone {
		paths = append(paths, cmp.Or(*against, os.Getenv("ETCD_PROGRAM")))
	}
	for _, path := range paths {
		out, err := exec.Command(path, "--version").Output()
		if err != nil {
			return nil, fmt.Errorf("disks: %s --version: %w", path, err)
		}
		lines := versionLine.FindAllStringSubmatch(string(out), -1)
		if len(lines) == 0 {
			return nil, fmt.Errorf("disks: %s is neither etcd nor cairn", path)
		}
		last := lines[len(lines)-1] // cairn prints etcd's line first
		all = append(all, program{process.Program{Kind: process.Kind(last[1]), Path: path},
			last[1] + " " + last[2]})
	}
	return all, os.Unsetenv("ETCD_PROGRAM") // a member warns of each unknown ETCD_ variable
}
