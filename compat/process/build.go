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

// Build compiles cairn and etcd into dir and returns both. The Go build cache makes a second call
// fast. If the variables CAIRN_PROGRAM and ETCD_PROGRAM are set, they name executables to use
// instead, such as a release.
func Build(dir string) (etcd, cairn Program, err error) {
	root, err := moduleDir()
	if err != nil {
		return etcd, cairn, err
	}
	etcd = Program{Etcd, os.Getenv("ETCD_PROGRAM")}
	if etcd.Path == "" {
		etcd.Path = filepath.Join(dir, "etcd")
		if err := build(root, etcd.Path, "./cmd/etcd"); err != nil {
			return etcd, cairn, err
		}
	}
	cairn, err = BuildCairn(dir)
	return etcd, cairn, err
}

// BuildCairn compiles only cairn.
func BuildCairn(dir string) (Program, error) {
	p := Program{Cairn, os.Getenv("CAIRN_PROGRAM")}
	if p.Path != "" {
		return p, nil
	}
	root, err := moduleDir()
	if err != nil {
		return p, err
	}
	p.Path = filepath.Join(dir, "cairn")
	return p, build(filepath.Dir(root), p.Path, "./cmd/cairn")
}

// Tool returns the path of etcd's etcdctl or etcdutl. Go links it once, into its build cache.
func Tool(name string) (path string, err error) {
	root, err := moduleDir()
	if err != nil {
		return "", err
	}
	// "go tool" ignores the compiler flags in GOFLAGS, and would compile all packages again.
	return program.Link(root, "go.etcd.io/etcd/"+name+"/v3", "GOWORK=off")
}

// BuildOldEtcd compiles the etcd of the previous minor version into dir.
func BuildOldEtcd(dir string) (Program, error) { return BuildEtcd(dir, "3.6") }

// BuildEtcd compiles the etcd of an earlier minor version, 3.4 to 3.6, into dir.
func BuildEtcd(dir, version string) (Program, error) {
	root, err := moduleDir()
	if err != nil {
		return Program{}, err
	}
	name := "etcd" + strings.ReplaceAll(version, ".", "")
	p := Program{Etcd, filepath.Join(dir, name)}
	return p, build(filepath.Join(root, "cmd", name), p.Path, ".")
}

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

func build(dir, out, pkg string) error {
	cmd := exec.Command("go", "build", "-o", out, pkg)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0") // as both servers ship
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("process: go build %s in %s: %w\n%s", pkg, dir, err, bytes.TrimSpace(text))
	}
	return nil
}

// moduleDir is the folder of the compat module.
func moduleDir() (string, error) {
	root, err := program.Root()
	return filepath.Join(root, "compat"), err
}
