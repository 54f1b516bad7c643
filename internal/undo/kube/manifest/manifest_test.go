package manifest

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/test/fuzz"
)

func bytesField(number protowire.Number, parts ...string) string {
	tag := protowire.AppendTag(nil, number, protowire.BytesType)
	return string(protowire.AppendString(tag, strings.Join(parts, "")))
}

func intField(number protowire.Number, value uint64) string {
	return string(protowire.AppendVarint(protowire.AppendTag(nil, number, 0), value))
}

func entry(number protowire.Number, key, value string) string {
	return bytesField(number, bytesField(1, key), bytesField(2, value))
}

func stored(apiVersion, kind string, fields ...string) []byte {
	return []byte("k8s\x00" + entry(1, apiVersion, kind) + bytesField(2, fields...))
}

// webMetadata has zero values and managedFields, as an API server writes them.
var webMetadata = bytesField(1, bytesField(1, "web"), bytesField(2), intField(7, 0), bytesField(8),
	bytesField(17, bytesField(1, "kubectl")))

func secret(password string) []byte {
	return stored("v1", "Secret", bytesField(1, entry(12, "copy", password)),
		entry(2, "password", password), entry(2, "user", "root"), bytesField(99, password))
}

func compressed(t testing.TB, value []byte) []byte {
	body := bytes.NewBuffer(binary.AppendUvarint(nil, uint64(len(value))))
	w, err := flate.NewWriter(body, flate.BestSpeed)
	require.NoError(t, err)
	_, err = w.Write(value)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	head := []byte("\x00k8s\x01")
	sum := crc32.Checksum(slices.Concat(head, body.Bytes()), crc32.MakeTable(crc32.Castagnoli))
	return append(binary.LittleEndian.AppendUint32(head, sum), body.Bytes()...)
}

func encodingsOfConfigMap(t testing.TB) [][]byte {
	object := Object{"apiVersion": "v1", "kind": "ConfigMap", "data": Object{"debug": "on"},
		"metadata": Object{"name": "web"}}
	asCBOR, err := cbor.Marshal(object)
	require.NoError(t, err)
	all := [][]byte{stored("v1", "ConfigMap", webMetadata, entry(2, "debug", "on")), object.JSON(),
		append([]byte("\xd9\xd9\xf7"), asCBOR...)}
	for _, value := range all {
		all = append(all, compressed(t, value))
	}
	return all
}

func textOf(t *testing.T, value []byte) string {
	text, ok := Text(value)
	require.True(t, ok)
	return text
}

func TestEachEncodingGivesTheSameYAML(t *testing.T) {
	for _, value := range encodingsOfConfigMap(t) {
		require.Equal(t, "apiVersion: v1\ndata:\n  debug: \"on\"\nkind: ConfigMap\nmetadata:\n"+
			"  name: web\n", textOf(t, value))
		_, err := Decode(value[:len(value)-1])
		require.Error(t, err)
	}
}

func TestAZeroThatWasSetStays(t *testing.T) {
	const replicas, minReadySeconds = 1, 5
	spec := bytesField(2, intField(replicas, 0), intField(minReadySeconds, 0))
	require.Contains(t, textOf(t, stored("apps/v1", "Deployment", webMetadata, spec)),
		"spec:\n  replicas: 0\n  selector: null\n")
}

func TestTheTableHasEachTypeThatItNames(t *testing.T) {
	for name, schema := range schemas() {
		for _, f := range schema {
			known := !strings.Contains(f.kind, ".") || schemas()[f.kind] != nil ||
				jsonForms[f.kind] != nil
			require.True(t, known, "%s: %s", name, f.kind)
		}
	}
}

func TestWhatIsUnknownIsShown(t *testing.T) {
	spec := bytesField(2, bytesField(1, "a text"), intField(90, 7), entry(91, "a", "\xff"))
	object, err := Decode(stored("apps/v1", "Deployment", webMetadata, spec))
	require.NoError(t, err)
	require.Equal(t, []string{"spec.(unknown field 1)", "spec.(unknown field 90)",
		"spec.(unknown field 91)"}, object.Unknown())
	require.Contains(t, object.YAML(), "  (unknown field 1): a text\n  (unknown field 90): 7\n"+
		"  (unknown field 91):\n    field 1: a\n    field 2: (base64) /w==\n")
	require.Regexp(t, `(?s)field 1: a text.*\(unknown kind\).*name: web`,
		textOf(t, stored("apps.openshift.io/v1", "Deployment", webMetadata, spec)))
}

func TestUnreadableValuesAreNamed(t *testing.T) {
	const encrypted = "k8s:enc:aescbc:v1:key1:"
	require.Equal(t, "(encrypted by Kubernetes, 24 B, with the key k8s:enc:aescbc:v1:key1)\n",
		textOf(t, []byte(encrypted+"a")))
	require.Len(t, Diff([]byte(encrypted+"a"), []byte(encrypted+"b")), 2)
	require.Contains(t, textOf(t, []byte("k8s\x00\xff")), "damaged")
	_, ok := Text([]byte(`{"kind": "of settings"}`))
	require.False(t, ok)
}

func TestADiffMasksSecrets(t *testing.T) {
	lines := Diff(secret("hunter2"), secret("hunter3"))
	require.Subset(t, lines, []string{"-   password: '*** (before)'", "+   password: '*** (after)'",
		"    user: '***'"})
	lines = slices.Concat(lines, Diff(nil, secret("hunter2")), Diff(secret("hunter2"), nil))
	require.NotRegexp(t, "hunter|aHVudGVy", strings.Join(lines, "")+textOf(t, secret("hunter2")))
}

func TestADiffShowsWhereAChangeIs(t *testing.T) {
	settings := func(line string) []byte {
		return stored("v1", "ConfigMap", webMetadata, entry(2, "a", "b"),
			entry(2, "file", "1\n\n3\n4\n5\n"+line+"\n7\n8\n9\n"))
	}
	require.Equal(t, []string{"  data:", "    ...", "    file: |", "      ...", "      4",
		"      5", "-     old", "+     new", "      7", "      8"},
		Diff(settings("old"), settings("new")))
	require.Empty(t, Diff(settings("old"), compressed(t, settings("old"))))
}

// FuzzDecode checks that the YAML means the same as the JSON.
func FuzzDecode(f *testing.F) {
	for _, value := range append(encodingsOfConfigMap(f), secret("x")) {
		f.Add(value)
	}
	for _, text := range []string{"\na", "\ta\nb", " a\nb", "<<", "1:20", "~",
		"a\u2028b\n", "0o7"} {
		f.Add(stored("v1", "ConfigMap", bytesField(1, bytesField(14, text)), entry(2, text, text)))
		f.Add(stored("v1", "Pod", webMetadata, bytesField(2, bytesField(2, bytesField(3, text)))))
	}
	schemas()
	f.Fuzz(func(t *testing.T, value []byte) {
		check := fuzz.LimitAllocation(t, 16<<20+1000*len(value))
		object, err := Decode(value)
		check()
		require.Empty(t, Diff(value, value))
		require.NotContains(t, strings.Join(Diff(secret("x"), value), ""), "\x1b")
		var want, got any
		if err != nil || json.Unmarshal(object.JSON(), &want) != nil { // such as 1e999
			return
		}
		object.Creatable() // it must take any shape, and leave the object as it is
		require.NoError(t, yaml.Unmarshal([]byte(object.YAML()), &got))
		text, err := json.Marshal(got)
		require.NoError(t, err)
		require.JSONEq(t, string(object.JSON()), string(text))
	})
}
