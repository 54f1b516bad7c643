package main

import (
	"io/fs"
	"os"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
)

// chart packs the Helm chart, as "helm package" does, with the version of the release.
func (r *release) chart() error {
	var files []file
	root := os.DirFS("deploy/helm")
	err := fs.WalkDir(root, "cairn", func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := fs.ReadFile(root, p)
		if p == "cairn/Chart.yaml" {
			// These lines are all that a release changes.
			b = []byte(strings.Replace(string(b), chartVersions("v"+buildinfo.Version),
				chartVersions(r.version), 1))
		}
		files = append(files, text(p, string(b)))
		return err
	})
	if err != nil {
		return err
	}
	b, err := packTarGz(files, r.time)
	if err != nil {
		return err
	}
	return r.write("cairn-chart-"+r.version+".tgz", b)
}

// chartVersions returns two lines of Chart.yaml. appVersion is the default tag of the image.
func chartVersions(version string) string {
	return "version: " + version[1:] + "\nappVersion: " + imageTag(version) + "\n"
}
