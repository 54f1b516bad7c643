package process

import (
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/test/program"
)

// Etcdutl returns the program with which the operators of a minor version of etcd restore a backup.
func Etcdutl(version string) (path string, err error) {
	switch version {
	case "3.4":
		_, etcdctl, err := V2Etcd()
		return etcdctl, err
	case "3.7":
		return Tool("etcdutl")
	}
	root, err := moduleDir()
	if err != nil {
		return "", err
	}
	module := filepath.Join(root, "cmd", "etcd"+strings.ReplaceAll(version, ".", ""))
	return program.Link(module, "go.etcd.io/etcd/etcdutl/v3", "GOWORK=off")
}
