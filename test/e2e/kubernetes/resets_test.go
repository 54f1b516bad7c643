//go:build e2e && linux

package kubernetes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
	"github.com/cairn-kv/cairn/test/controlplane"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// mayDiffer has the only fields of the metadata in which a reset may differ from an update.
var mayDiffer = []string{
	"resourceVersion", // it is the revision of the write
	"managedFields",   // an undo is no manager: the fields have the managers that had written them
}

// unservedKinds need no case: this API server does not serve them by default.
var unservedKinds = []string{"MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
	"ClusterTrustBundle", "PodSecurityPolicy"}

// resetCase is an item of testdata/resets.yaml.
type resetCase struct {
	Name    string
	Object  map[string]any
	Settled string
	Before  []controllerWrite
	Mistake map[string]any
	Later   []controllerWrite
	Refused string
}

type controllerWrite struct {
	Manager     string // kube-controller-manager if it is empty
	Subresource string
	Patch       map[string]any
}

// resetWay is how a person works, and whether controllers write after the mistake.
type resetWay struct {
	name        string
	applies     bool // with "kubectl apply", and not with single fields
	controllers bool
}

var resetWays = []resetWay{{"apply", true, false}, {"apply with controllers", true, true},
	{"edit with controllers", false, true}}

func readResetCases(t *testing.T, replacements ...string) (cases []resetCase) {
	text, err := os.ReadFile("testdata/resets.yaml")
	require.NoError(t, err)
	replaced := strings.NewReplacer(replacements...).Replace(string(text))
	require.NoError(t, yaml.Unmarshal([]byte(replaced), &cases))
	return cases
}

// TestTheAPIServerJudgesEachReset takes each mistake back twice, from the same stored bytes: once
// through the API server, and once with cairn. The test plays the controllers.
func TestTheAPIServerJudgesEachReset(t *testing.T) {
	s, store := startSiteWithoutControllers(t)
	owner := s.stdout("kubectl get namespace default -o jsonpath={.metadata.uid}")
	covered := slices.Clone(unservedKinds)
	for i, c := range readResetCases(t) {
		kind := c.Object["kind"].(string)
		covered = append(covered, kind)
		for j, way := range resetWays {
			t.Run(cmp.Or(c.Name, kind)+"/"+way.name, func(t *testing.T) {
				name, own := fmt.Sprintf("case%dway%d", i, j), *s
				own.t = t
				r := resetTrial{site: &own, store: store, way: way,
					resetCase: readResetCases(t, "NAME", name, "OWNER", owner)[i]}
				r.create(name)
				r.compare()
			})
		}
	}
	for _, kind := range kube.Kinds() {
		if kind.Author == kube.People && !kind.IsOfOpenShift() {
			require.Contains(t, covered, kind.Name, "add a case to testdata/resets.yaml")
		}
	}
}

func startSiteWithoutControllers(t *testing.T) (*site, *client.Client) {
	url := process.StartSingle(t).URL()
	// These plugins would wait for what the controllers create, or add fields to each manifest.
	s := startSite(t, []string{url}, "--etcd-compaction-interval=0", "--disable-admission-plugins="+
		"ServiceAccount,PersistentVolumeClaimResize,DefaultTolerationSeconds,TaintNodesByCondition")
	s.stopManager()
	_, err := s.runIn(trial{name: "default"}, "define Pool")
	require.NoError(t, err)
	store, err := client.New(client.Config{Endpoints: []string{url}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = store.Close() })
	return s, store
}

// resetTrial is one case in one way.
type resetTrial struct {
	*site
	resetCase
	way   resetWay
	store *client.Client
	key   kube.Key
	path  string // of the object at the API server
}

func (r *resetTrial) create(name string) {
	apiVersion := r.Object["apiVersion"].(string)
	kind := kube.Kind{Name: "Pool", Folder: "example.com/pools"}
	for _, builtIn := range kube.Kinds() {
		if builtIn.Name == r.Object["kind"] {
			kind = builtIn
		}
	}
	r.key, r.path = kube.Key{Folder: kind.Folder, Name: name}, "/apis/"+apiVersion
	if apiVersion == "v1" {
		r.path = "/api/v1"
	}
	metadata := merged(map[string]any{"name": name}, manifest.Object(r.Object).Map("metadata"))
	r.key.Name, r.Object["metadata"] = metadata["name"].(string), metadata
	if !kind.Cluster {
		r.site.create("/api/v1/namespaces", name, "", `"spec": {}`)
		r.key.Namespace, metadata["namespace"] = name, name
		r.path += "/namespaces/" + name
	}
	r.path = path.Join(r.path, kind.Plural(), r.key.Name)
	if kind.Folder == kube.APIServices { // nobody serves its group, which would slow kubectl down
		r.t.Cleanup(func() { _, _ = r.store.Delete(r.ctx, kube.DefaultRoot.Of(r.key)) })
	}

	if r.way.applies {
		require.NoError(r.t, r.apply(r.Object))
	} else {
		r.must(http.MethodPost, path.Dir(r.path)+"?fieldManager=kubectl-create", jsonOf(r.Object))
	}
	testtime.Until(r.t, "the first status",
		func() bool { return strings.Contains(jsonOf(r.get(r.path)), r.Settled) })
	r.play(r.Before...)
}

func (r *resetTrial) compare() {
	good, moment := r.get(r.path), r.stored().ModRevision
	if r.way.applies {
		require.NoError(r.t, r.apply(merged(r.Object, r.Mistake)))
	} else {
		require.NoError(r.t, r.edit(r.path, "kubectl-edit", r.Mistake))
	}
	reverse := patchBetween(contentOf(r.get(r.path)), contentOf(good))
	require.NotEmpty(r.t, reverse, "the mistake has changed nothing")
	if r.way.controllers {
		r.play(r.Later...)
		r.addFinalizer(reverse)
	}

	bad := string(r.stored().Value)
	var refusal error
	if r.way.applies {
		refusal = r.apply(r.Object)
	} else {
		refusal = r.edit(r.path, "kubectl-edit", reverse)
	}
	want := r.comparable()
	_, err := r.store.Put(r.ctx, kube.DefaultRoot.Of(r.key), bad)
	require.NoError(r.t, err)

	out, err := r.command(fmt.Sprint("cairn kube undo ", kube.Arguments(r.key),
		" --cascade=false --yes --at rev:", moment)).CombinedOutput()
	require.Equal(r.t, r.Refused != "", refusal != nil, "the API server says: %v", refusal)
	require.Equal(r.t, r.Refused != "", err != nil, "cairn says: %s", out)
	require.Equal(r.t, want, r.comparable(), "%s", out)
	if r.way.controllers {
		require.Regexp(r.t, "stays: .*the finalizer example.com/later", string(out))
	}
	if r.Refused != "" {
		require.Contains(r.t, string(out), "its field "+r.Refused+" cannot go back")
		r.followRefusal(string(out), good)
	}
}

var kubectlStep = regexp.MustCompile(`Left out: .*: (cairn kube get .*|kubectl edit .*)`)

// followRefusal runs the printed commands.
func (r *resetTrial) followRefusal(out string, good manifest.Object) {
	step := kubectlStep.FindStringSubmatch(out)
	require.NotNil(r.t, step, out)
	if strings.HasPrefix(step[1], "kubectl edit") {
		r.shell("KUBE_EDITOR=/bin/true " + step[1])
		return
	}
	// The controllers would let the object go.
	r.play(controllerWrite{Patch: map[string]any{"metadata": map[string]any{"finalizers": nil}}})
	r.shell("set -o pipefail; " + step[1])
	if r.Refused == "spec.template" {
		r.Refused += ".spec" // the labels of a Job name its UID
	}
	names := strings.Split(r.Refused, ".")
	parent, last := names[:len(names)-1], names[len(names)-1]
	require.Equal(r.t, good.Map(parent...)[last], r.get(r.path).Map(parent...)[last])
}

// addFinalizer plays a controller that cairn does not know. A reverse patch would replace the whole
// list, so it gets the finalizer, too, as it would from a person.
func (r *resetTrial) addFinalizer(reverse manifest.Object) {
	add := func(metadata map[string]any) {
		names, _ := metadata["finalizers"].([]any)
		metadata["finalizers"] = append(names, "example.com/later")
	}
	metadata := r.get(r.path).Map("metadata")
	add(metadata)
	r.play(controllerWrite{Manager: "kubectl-patch", Patch: map[string]any{
		"metadata": map[string]any{"finalizers": metadata["finalizers"]}}})
	if _, changesThem := reverse.Map("metadata")["finalizers"]; changesThem {
		add(reverse.Map("metadata"))
	}
}

func (r *resetTrial) play(writes ...controllerWrite) {
	for _, w := range writes {
		manager := cmp.Or(w.Manager, "kube-controller-manager")
		require.NoError(r.t, r.edit(path.Join(r.path, w.Subresource), manager, w.Patch))
	}
}

func (r *resetTrial) apply(object map[string]any) error {
	file := controlplane.File(r.t, jsonOf(object))
	out, err := r.command("kubectl apply --validate=false -f " + file).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (r *resetTrial) edit(path, manager string, patch map[string]any) error {
	_, err := r.Call(http.MethodPut, path+"?fieldManager="+manager,
		jsonOf(merged(r.get(path), patch)))
	return err
}

func (r *resetTrial) get(path string) (o manifest.Object) {
	require.NoError(r.t, json.Unmarshal(r.must(http.MethodGet, path, ""), &o))
	return o
}

func (r *resetTrial) stored() *client.KeyValue {
	resp, err := r.store.Get(r.ctx, kube.DefaultRoot.Of(r.key))
	require.NoError(r.t, err)
	require.Len(r.t, resp.Kvs, 1)
	return resp.Kvs[0]
}

// comparable returns YAML, for a readable difference.
func (r *resetTrial) comparable() string {
	o := r.get(r.path)
	for _, name := range mayDiffer {
		delete(o.Map("metadata"), name)
	}
	text, err := yaml.Marshal(o)
	require.NoError(r.t, err)
	return string(text)
}

// contentOf leaves out what no request sets.
func contentOf(o manifest.Object) map[string]any {
	return merged(o, map[string]any{"status": nil, "metadata": map[string]any{
		"resourceVersion": nil, "managedFields": nil, "generation": nil}})
}

func jsonOf(o map[string]any) string { return string(manifest.Object(o).JSON()) }

// merged applies a merge patch to a copy.
func merged(o, patch map[string]any) map[string]any {
	result := map[string]any{}
	maps.Copy(result, o)
	for name, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(result, name)
		case map[string]any:
			result[name] = merged(manifest.Object(o).Map(name), value)
		default:
			result[name] = value
		}
	}
	return result
}

// patchBetween is the inverse of merged. It removes single entries, and no whole map.
func patchBetween(from, to map[string]any) map[string]any {
	patch := map[string]any{}
	for name := range merged(from, to) {
		inner, isMap := from[name].(map[string]any)
		_, staysMap := to[name].(map[string]any)
		switch {
		case reflect.DeepEqual(from[name], to[name]):
			continue
		case isMap && (staysMap || name == "annotations" || name == "labels"):
			patch[name] = patchBetween(inner, manifest.Object(to).Map(name))
		default:
			patch[name] = to[name]
		}
	}
	return patch
}

func TestAResetAcrossVersionsGoesThroughKubectl(t *testing.T) {
	s, _ := startSiteWithoutControllers(t)
	one := trial{name: "default"}
	out, err := s.runIn(one, `k create -f - <<<'{"apiVersion": "example.com/v1", "kind": "Pool",
		"metadata": {"name": "p"}, "spec": {"size": 1}}'
		cairn snapshot save ~/good.db
		k patch crd/pools.example.com --type json -p '[
			{op: copy, from: /spec/versions/0, path: /spec/versions/1},
			{op: add, path: /spec/versions/1/name, value: v2},
			{op: add, path: /spec/versions/0/storage, value: false}]'
		until [[ $(cairn get /registry/example.com/pools/default/p) = *'{"apiVersion":"example.com/v2'* ]]
		do k patch pool/p --type merge -p "spec: {size: $((RANDOM + 2))}"; done
		k patch pool/p --type merge -p 'metadata: {finalizers: [example.com/later]}'
		k patch pool/p --subresource status --type merge -p 'status: {primary: second}'
		! cairn kube undo pool/p --backup ~/good.db --yes`)
	require.NoError(t, err)
	step := kubectlStep.FindStringSubmatch(out)
	require.NotNil(t, step, out)
	_, err = s.runIn(one, step[1]+`
		equal "$(field pool/p '.spec.size} {.status.primary} {.metadata.finalizers[*]')" \
			"1 second example.com/later"`)
	require.NoError(t, err)
}
