package kube

import (
	"bytes"
	"strings"
)

// Release is one of Helm. The zero value stands for none.
type Release struct {
	Namespace string
	Name      string
}

// RecordOf returns the release of which Helm keeps a revision at a key. The name shows that also if
// the value is encrypted.
func RecordOf(k Key) (_ Release, isRecord bool) {
	rest, found := strings.CutPrefix(k.Name, "sh.helm.release.v1.")
	end := strings.LastIndex(rest, ".v")
	if !found || end <= 0 || (k.Folder != "secrets" && k.Folder != "configmaps") {
		return Release{}, false
	}
	return Release{k.Namespace, rest[:end]}, true
}

func (o Object) annotation(name string) string {
	return o.body.get(metadata).entry(field{12, "annotations"}, name)
}

// Release returns the release that has installed an object.
func (o Object) Release() Release {
	if !bytes.Contains(o.body.data, []byte("meta.helm.sh/")) { // saves the parsing
		return Release{}
	}
	return Release{o.annotation("meta.helm.sh/release-namespace"),
		o.annotation("meta.helm.sh/release-name")}
}

// IsUninstallHook reports whether Helm creates an object only for an uninstall.
func (o Object) IsUninstallHook() bool {
	if !bytes.Contains(o.body.data, []byte("helm.sh/hook")) {
		return false
	}
	for event := range strings.SplitSeq(o.annotation("helm.sh/hook"), ",") {
		if !strings.HasSuffix(strings.TrimSpace(event), "-delete") {
			return false
		}
	}
	return true
}

// ReleaseStatus returns that of a record, such as "deployed", or "" if it is encrypted.
func (o Object) ReleaseStatus() string {
	return o.body.get(metadata).entry(field{11, "labels"}, "status")
}
