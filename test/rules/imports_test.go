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
	"github.com/prometheus/client_golang/prometheus"

// floors are the rules for imports, from the bottom up. A package belongs to the longest folder
// that contains it. It may import its own folder, and what its floor lists.
var floors = []struct {
	name    string
	folders string
	// imports lists floors and single folders. None of them may be above this floor.
	imports string
	// never lists packages of other modules that the floor must not import.
	never string
	why   string
}{
	{
		name: "helpers",
		folders: "api console internal/base/buildinfo internal/wire/callstream internal/base/clientsrv " +
			"internal/api/doctor internal/base/logging internal/base/pace internal/base/ports internal/wire/requestid " +
			"internal/base/serverurl internal/base/terminal internal/base/tlsfiles internal/api/tracing " +
			"internal/wire/v2client internal/wire",
		imports: "internal/base/logging internal/wire/requestid internal/base/serverurl internal/base/terminal",
		why:     "messages and helpers know nothing of a member",
	},
	{
		name:    "library",
		folders: "client examples",
		imports: "client internal/wire/callstream internal/wire/requestid internal/wire/v2client",
		why:     "programs of users import the client alone",
	},
	{
		name:    "tools",
		folders: "internal/cli test deploy docs",
		imports: "helpers client internal/cli",
		why:     "tools use the public API, as the tools of users do",
	},
	{
		name:    "storage",
		folders: "internal/storage internal/storage/engine",
		imports: "storage internal/base/pace",
		why:     "storage keeps bytes and does not know what they mean",
	},
	{
		name:    "state",
		folders: "internal/state",
		imports: "internal/wire/requestid internal/storage/engine internal/wire",
		never:   impure + " time",
		why:     "the same log gives the same state on every member",
	},
	{
		name:    "raft",
		folders: "internal/replica/node",
		imports: "state",
		never:   impure + " sync",
		why:     "one replica owns raft, and nobody else knows it",
	},
	{
		name:    "replica",
		folders: "internal/replica",
		imports: "raft state internal/wire",
		never:   impure,
		why:     "the replica decides; its host has clock, disk and network",
	},
	{
		name:    "parts",
		folders: "internal/api/access internal/peer internal/datadir internal/watch",
		imports: "helpers storage state",
		why:     "the parts of a member do not know each other, or who runs them",
	},
	{
		name:    "drivers",
		folders: "internal/host test/sim",
		imports: "storage state replica internal/wire/requestid internal/datadir " +
			"internal/base/pace internal/watch internal/wire",
		why: "the host and the simulator run the same replica",
	},
	{
		name:    "services",
		folders: "internal/api internal/peer/bootstrap",
		imports: "helpers client storage state internal/api/access internal/watch",
		why:     "they see a member through interfaces of their own, or as its clients do",
	},
	{
		name:    "programs",
		folders: ". cairntest cmd examples/embed internal/cli/etcdutl internal/config internal/config/flags",
		imports: "helpers client internal/cli storage state parts internal/host services programs",
		why:     "a program builds a member from its parts, or works on its files",
	},
}

const module = "github.com/cairn-kv/cairn"

type listed struct {
	ImportPath string
	Imports    []string
	Deps       []string
}

func list(t *testing.T) []listed {
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports,Deps", "./...").Output()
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

// folderOf returns the folder of a package and the index of its floor, or -1.
func folderOf(path string) (folder string, floor int) {
	if path == module {
		path = module + "/."
	}
	path, ours := strings.CutPrefix(path, module+"/")
	floor = -1
	for i, f := range floors {
		for x := range strings.FieldsSeq(f.folders) {
			if ours && (path == x || strings.HasPrefix(path, x+"/")) && len(x) > len(folder) {
				folder, floor = x, i
			}
		}
	}
	return folder, floor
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
		"./client/...").Output()
	require.NoError(t, err)
	used := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	slices.Sort(clientModules)
	require.Equal(t, clientModules, used)
}

// violations returns the imports that break a rule, and the parts of rules that nothing needs.
func violations(pkgs []listed) (all []string) {
	report := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	has := func(list, x string) bool { return slices.Contains(strings.Fields(list), x) }
	used := map[string]bool{}
	for _, p := range pkgs {
		from, i := folderOf(p.ImportPath)
		if i < 0 {
			report("%s is on no floor", p.ImportPath)
			continue
		}
		f := floors[i]
		used[from] = true
		for _, imp := range p.Imports {
			allowed := !has(f.never, imp)
			if to, j := folderOf(imp); j >= 0 && to != from {
				if !has(f.imports, to) {
					to = floors[j].name
				}
				used[f.name+" "+to] = true
				allowed = j <= i && has(f.imports, to)
			}
			if !allowed {
				report("%s must not import %s: %s", p.ImportPath, imp, f.why)
			}
		}
		if from == "test" || from == "docs" {
			continue // they use etcd's client, as users do
		}
		for _, d := range p.Deps {
			if strings.HasPrefix(d, "go.etcd.io/etcd/server") ||
				strings.HasPrefix(d, "go.etcd.io/etcd/client") {
				report("%s imports %s: use etcd's API module only", p.ImportPath, d)
			}
		}
	}
	for _, f := range floors {
		for folder := range strings.FieldsSeq(f.folders) {
			if !used[folder] {
				report("%s is empty: remove it from the table", folder)
			}
		}
		for to := range strings.FieldsSeq(f.imports) {
			if !used[f.name+" "+to] {
				report("%s does not import %s: remove it", f.name, to)
			}
		}
	}
	return all
}

func TestImportsPointDown(t *testing.T) { require.Empty(t, violations(list(t))) }

func TestWrongImportsAndStaleRulesAreNoticed(t *testing.T) {
	const in = module + "/internal/"
	for from, to := range map[string]string{
		in + "state/mvcc":  "time",
		in + "state/lease": in + "logging",
		in + "replica":     in + "storage/wal",
		in + "host":        in + "replica/node",
		in + "api/v3":      in + "host",
		in + "cli/etcdctl": in + "state/machine",
		module + "/client": in + "wire",
		module:             in + "sim",
	} {
		found := violations([]listed{{ImportPath: from, Imports: []string{to}}})
		require.Contains(t, found[0], from+" must not import "+to)
	}
	require.Contains(t, violations(nil), "client is empty: remove it from the table")
	require.Contains(t, violations(nil), "replica does not import raft: remove it")
}
