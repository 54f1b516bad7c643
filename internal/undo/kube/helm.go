package kube

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"io"
	"strings"
)

// maxRelease bounds the unpacked JSON of a release. Helm stores at most 1 MB of gzip.
const maxRelease = 32 << 20

// Release is one of Helm. The zero value stands for none.
type Release struct {
	Namespace string // that its objects name; its records can be in another one
	Name      string
}

// RecordOf returns the name of the release of which Helm keeps a revision at a key. The key shows
// that also if the value is encrypted.
func RecordOf(k Key) (name string, isRecord bool) {
	rest, found := strings.CutPrefix(k.Name, "sh.helm.release.v1.")
	end := strings.LastIndex(rest, ".v")
	if !found || end <= 0 || !k.Kind().OnlyData {
		return "", false
	}
	return rest[:end], true
}

// ReleaseIn returns the release of the record at a key. Flux, for example, keeps the records apart
// from the objects. If the record is not readable, the namespace is only that of the key.
func (o Object) ReleaseIn(k Key) (_ Release, isKnown bool) {
	name, _ := RecordOf(k)
	var text io.Reader = strings.NewReader(o.body.entry(field{2, "data"}, "release"))
	if k.Folder == Secrets && o.body.isJSON {
		text = base64.NewDecoder(base64.StdEncoding, text) // JSON has the bytes of a Secret so
	}
	var release struct{ Namespace string }
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, text))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(unpacked, maxRelease)).Decode(&release)
	}
	if err != nil || !ValidNamespace(release.Namespace) {
		return Release{k.Namespace, name}, false
	}
	return Release{release.Namespace, name}, true
}

// AreRecordsOfOneRelease reports whether two keys have revisions of the same release.
func AreRecordsOfOneRelease(a, b Key) bool {
	first, isRecord := RecordOf(a)
	second, _ := RecordOf(b)
	return isRecord && first == second && a.Namespace == b.Namespace
}

// Annotation returns "" for a missing one.
func (o Object) Annotation(name string) string {
	return o.body.get(metadata).entry(annotations, name)
}

// Release returns the release that has installed an object.
func (o Object) Release() Release {
	if !bytes.Contains(o.body.data, []byte("meta.helm.sh/")) { // saves the parsing
		return Release{}
	}
	return Release{o.Annotation("meta.helm.sh/release-namespace"),
		o.Annotation("meta.helm.sh/release-name")}
}

// IsUninstallHook reports whether Helm creates an object only for an uninstall.
func (o Object) IsUninstallHook() bool {
	if !bytes.Contains(o.body.data, []byte("helm.sh/hook")) {
		return false
	}
	for event := range strings.SplitSeq(o.Annotation("helm.sh/hook"), ",") {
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
