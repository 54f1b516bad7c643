//go:build e2e

package main

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

var withModules = flag.Bool("modules", false, "download the modules of Kubernetes")

func needModules(t *testing.T) {
	if !*withModules {
		t.Skip("needs -modules")
	}
}

func readFile(t *testing.T, path string) []byte {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return content
}

func TestTheTableIsCurrent(t *testing.T) {
	needModules(t)
	text, err := generate()
	require.NoError(t, err)
	require.True(t, text == string(readFile(t, "../fields.txt")), "run go generate")
}

// dropNulls removes the fields that one release prints as null, and another one leaves out.
func dropNulls(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			dropNulls(item)
		}
	case map[string]any:
		maps.DeleteFunc(value, func(_ string, item any) bool {
			dropNulls(item)
			return item == nil
		})
	}
}

// faultySamples have no kind, have outlived their type, or contradict their own JSON.
var faultySamples = regexp.MustCompile(
	`\.(WatchEvent|v1\.JobTemplate|PodPreset|EphemeralContainers)\.pb$|@v0\.23.*autoscaling\.v2\.`)

// Each release has a sample of each kind with all fields, as protobuf, JSON and YAML.
func TestTheSamplesOfEachRelease(t *testing.T) {
	needModules(t)
	for release := oldestRelease; release <= newestRelease; release++ {
		dir, err := download("api", release)
		require.NoError(t, err)
		samples, err := filepath.Glob(filepath.Join(dir, "testdata/HEAD/*.pb"))
		require.NoError(t, err)
		require.Greater(t, len(samples), 100)
		samples = slices.DeleteFunc(samples, faultySamples.MatchString)
		for _, sample := range samples {
			checkSample(t, strings.TrimSuffix(sample, ".pb"), release)
		}
		t.Logf("1.%d: %d samples", release, len(samples))
	}
}

func checkSample(t *testing.T, sample string, release int) {
	object, err := manifest.Decode(readFile(t, sample+".pb"))
	if !assert.NoError(t, err, sample) {
		return
	}
	var want, got map[string]any
	require.NoError(t, json.Unmarshal(readFile(t, sample+".json"), &want))
	require.NoError(t, json.Unmarshal(object.JSON(), &got))
	if release == newestRelease {
		var wantYAML, gotYAML any
		require.NoError(t, yaml.Unmarshal(readFile(t, sample+".yaml"), &wantYAML))
		require.NoError(t, yaml.Unmarshal([]byte(object.YAML()), &gotYAML))
		assert.Equal(t, wantYAML, gotYAML, sample)
	}
	if release < newestRelease {
		dropNulls(want)
		dropNulls(got)
	}
	assert.Equal(t, want, got, sample)
}
