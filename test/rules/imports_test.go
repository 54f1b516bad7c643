//go:build long

package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// impure are the packages that bring waiting, chance or the world outside.
const impure = "context log log/slog math/rand math/rand/v2 net net/http os " +
	module + "/internal/base/clock " +
	"github.com/prometheus/client_golang/prometheus"

// layers lists the folders from the top down. A package imports only its own layer and those below.
var layers = strings.Fields(`docs deploy examples test cmd cairntest . internal/cli
	internal/cli/app internal/cli/frame internal/server internal/lifecycle
	internal/config internal/api internal/survey internal/undo internal/bulk internal/host
	internal/archive internal/replica internal/peer internal/watch internal/datadir internal/state
	internal/storage internal/programs client internal/programs/keylayout
	internal/programs/taskstate internal/wire internal/base console api`)

// never lists what a layer must not import, although it is below. A layer stands for its packages.
var never = map[string]struct{ imports, why string }{
	"internal/lifecycle": {module + "/internal/api/doctor",
		"a change of the doctor's advice must not change a start"},
	"internal/survey": {"internal/host internal/replica internal/peer internal/datadir client",
		"a survey judges reports; its caller fetches them"},
	"internal/api": {"internal/host internal/replica internal/peer internal/datadir",
		"the API sees a member through interfaces of its own"},
	"internal/undo": {"internal/host internal/replica internal/peer internal/datadir internal/state",
		"an undo uses the public API, with the permissions of its caller"},
	"internal/host": {"internal/peer " + module + "/internal/replica/node",
		"the transport is an interface, and the replica owns raft"},
	"internal/replica": {impure + " internal/peer internal/watch internal/datadir " +
		"internal/storage client", "the replica decides; its host has clock, disk and network"},
	"internal/state": {impure + " time client internal/programs",
		"the same log gives the same state on each member"},
	"internal/storage": {"client internal/wire internal/programs internal/programs/keylayout",
		"storage does not know what its bytes mean"},
}

const module = "github.com/cairn-kv/cairn"

type listed struct {
	ImportPath string
	Imports    []string
	Deps       []string
}

func list(t *testing.T) []listed {
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports,Deps",
		root+"/...").Output()
	require.NoError(t, err)
	var pkgs []listed
	dec := json.NewDecoder(strings.NewReader(string(out)))
	for {
		var p listed
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			return pkgs
		}
		require.NoError(t, err)
		pkgs = append(pkgs, p)
	}
}

// layerOf returns the layer of a package, or "" for a package of another module.
func layerOf(path string) string {
	if path == module {
		return "."
	}
	for _, layer := range slices.Backward(layers) { // a layer in another one's folder is below it
		if strings.HasPrefix(path+"/", module+"/"+layer+"/") {
			return layer
		}
	}
	return ""
}

// clientModules are those that a program gets with the client.
var clientModules = []string{
	module,
	"github.com/coreos/go-semver", "github.com/golang/protobuf", // of etcd's api module
	"github.com/grpc-ecosystem/grpc-gateway/v2", "google.golang.org/genproto/googleapis/api",
	"go.etcd.io/etcd/api/v3", "google.golang.org/grpc", "google.golang.org/protobuf",
	"google.golang.org/genproto/googleapis/rpc", "golang.org/x/net", "golang.org/x/sys",
	"golang.org/x/text",                       // of gRPC
	"go.uber.org/zap", "go.uber.org/multierr", // Config.Logger
	"go.yaml.in/yaml/v3", // package yaml
}

func TestTheClientNeedsFewModules(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}",
		root+"/client/...").Output()
	require.NoError(t, err)
	used := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	slices.Sort(clientModules)
	require.Equal(t, clientModules, used)
}

// clientTestModules are all further modules that the tests of the client's packages may need.
var clientTestModules = []string{"github.com/stretchr/testify"}

// "go mod tidy" follows the tests of each package that a program imports, whatever their tags.
func TestUsersOfTheClientDoNotDownloadTheServer(t *testing.T) {
	goList := func(args ...string) []string {
		out, err := exec.Command("go", append([]string{"list", "-deps"}, args...)...).Output()
		require.NoError(t, err)
		return slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	}
	imported := slices.DeleteFunc(goList(root+"/client/..."),
		func(path string) bool { return layerOf(path) == "" })
	require.Contains(t, imported, module+"/internal/wire/paging")
	for _, tags := range []string{"", "long,e2e,sabotage"} {
		needed := goList(append([]string{"-test", "-tags", tags,
			"-f", "{{with .Module}}{{.Path}}{{end}}"}, imported...)...)
		require.ElementsMatch(t, slices.Concat(clientModules, clientTestModules), needed,
			"move the test to test/client")
	}
}

// The zip of a module leaves out each directory that has a go.mod.
func TestUsersDoNotDownloadTheFixtures(t *testing.T) {
	require.FileExists(t, root+"/test/release/testdata/go.mod")
}

// violations returns the imports that break a rule.
func violations(pkgs []listed) (all []string) {
	for _, p := range pkgs {
		from := layerOf(p.ImportPath)
		if from == "" {
			all = append(all, p.ImportPath+" is in no layer")
			continue
		}
		report := func(imp, why string) {
			all = append(all, fmt.Sprintf("%s must not import %s: %s", p.ImportPath, imp, why))
		}
		banned := strings.Fields(never[from].imports)
		forTests := from == "test" || from == "docs"
		for _, imp := range p.Imports {
			switch to := layerOf(imp); {
			case to != "" && slices.Index(layers, to) < slices.Index(layers, from):
				report(imp, "imports point down")
			case slices.Contains(banned, to) || slices.Contains(banned, imp):
				report(imp, never[from].why)
			case to != "" && strings.HasSuffix(imp, "test") && !forTests:
				report(imp, "it is for tests")
			}
		}
		for _, d := range p.Deps {
			if !forTests && (strings.HasPrefix(d, "go.etcd.io/etcd/server") ||
				strings.HasPrefix(d, "go.etcd.io/etcd/client")) {
				report(d, "use etcd's API module only")
			}
		}
	}
	return all
}

func TestImportsPointDown(t *testing.T) { require.Empty(t, violations(list(t))) }

func TestWrongImportsAreNoticed(t *testing.T) {
	const in = module + "/internal/"
	for from, to := range map[string]string{
		in + "state/mvcc":     "time",
		in + "storage/wal":    in + "state/machine",
		in + "replica":        in + "storage/wal",
		in + "host":           in + "replica/node",
		in + "api/v3":         in + "host",
		in + "cli/app/render": in + "cli/etcd/etcdctl",
		in + "config":         module,
		in + "datadir":        in + "storage/vfs/vfstest",
		module + "/client":    in + "state/mvcc",
		module:                module + "/test/sim",
	} {
		found := violations([]listed{{ImportPath: from, Imports: []string{to}}})
		require.Len(t, found, 1)
		require.Contains(t, found[0], from+" must not import "+to)
	}
	require.Contains(t, violations([]listed{{ImportPath: in + "misc"}})[0], "is in no layer")
}
