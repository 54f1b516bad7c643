package flags

import (
	"cmp"
	"path/filepath"
)

var (
	// workingDirs are those of the images of etcd and of Bitnami, in their various versions.
	workingDirs = []string{".", "var/lib/etcd", "opt/bitnami/etcd"}
	// imageDataDirs are those that such an image, or the command in its manual, sets.
	imageDataDirs = []string{"opt/bitnami/etcd/data", "var/lib/etcd", "etcd-data", "data"}
)

// formerDataDirs returns where another image has kept the data with the same options.
func (p *parser) formerDataDirs(root string) (dirs []string) {
	c := &p.result.Config
	var named string
	if p.given["data-dir"] {
		named = c.DataDir
	}
	if filepath.IsAbs(named) {
		return nil
	}

	for _, dir := range workingDirs {
		dirs = append(dirs, filepath.Join(root, dir, cmp.Or(named, c.Name+".etcd")))
	}
	if named == "" {
		for _, dir := range imageDataDirs {
			dirs = append(dirs, filepath.Join(root, dir))
		}
	}
	return dirs
}
