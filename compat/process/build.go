// Package process builds etcd and cairn, and prepares members of both in such a way that their
// responses can be compared. The package test/process runs them.
package process

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/test/program"
)

// Kind says which server a program is.
type Kind string

// The servers that are compared.
const (
	Etcd  Kind = "etcd"  // the etcd that this module requires
	Cairn Kind = "cairn" // the cairn of this working tree
)

// Program is a server's executable.
type Program struct {
	Kind Kind
	Path string
}

// Build returns etcd and cairn. Go links each program once, into its build cache. The variable
// ETCD_PROGRAM names another etcd.
func Build() (etcd, cairn Program, err error) {
	etcd = Program{Etcd, os.Getenv("ETCD_PROGRAM")}
	if etcd.Path == "" {
		etcd.Path, err = link(".", "./cmd/etcd")
		if err != nil {
			return etcd, cairn, err
		}
	}
	cairn, err = BuildCairn()
	return etcd, cairn, err
}

// BuildCairn returns only cairn. The variable CAIRN_BIN names another one. Users of the benchmarks
// know that variable as CAIRN_PROGRAM.
func BuildCairn() (Program, error) {
	if path := os.Getenv("CAIRN_PROGRAM"); path != "" {
		return Program{Cairn, path}, nil
	}
	path, err := program.Cairn()
	return Program{Cairn, path}, err
}

// Tool returns the path of etcd's etcdctl or etcdutl. Go links it once, into its build cache.
func Tool(name string) (path string, err error) {
	// "go tool" ignores the compiler flags in GOFLAGS, and would compile all packages again.
	return link(".", "go.etcd.io/etcd/"+name+"/v3")
}

// BuildEtcd returns the etcd of an earlier minor version, 3.4 to 3.6.
func BuildEtcd(version string) (Program, error) {
	path, err := link(moduleOf(version), ".")
	return Program{Etcd, path}, err
}

// moduleOf returns the folder of the module that requires an earlier etcd.
func moduleOf(version string) string { return "cmd/etcd" + strings.ReplaceAll(version, ".", "") }

// V2Etcd finds an etcd and an etcdctl of version 3.4, the last one with the v2 API, or downloads
// them. They come from Debian: if this etcd is built with a present version of Go, it answers with
// status 307 instead of 301.
func V2Etcd() (etcd Program, etcdctl string, err error) {
	root, err := moduleDir()
	if err != nil {
		return etcd, "", err
	}
	cmd := exec.Command(filepath.Join(root, "process", "etcd34.sh"))
	var problem bytes.Buffer
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return etcd, "", fmt.Errorf("process: no etcd 3.4 of Debian: %w\n%s", err, problem.Bytes())
	}
	dir := string(bytes.TrimSpace(out))
	return Program{Etcd, filepath.Join(dir, "etcd")}, filepath.Join(dir, "etcdctl"), nil
}

// link builds a program without cgo, as etcd ships. module is relative to the folder compat.
func link(module, pkg string) (path string, err error) {
	root, err := moduleDir()
	if err != nil {
		return "", err
	}
	return program.Link(filepath.Join(root, module), pkg, "GOWORK=off", "CGO_ENABLED=0")
}

// moduleDir is the folder of the compat module.
func moduleDir() (string, error) {
	root, err := program.Root()
	return filepath.Join(root, "compat"), err
}
