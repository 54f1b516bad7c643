//go:build e2e && linux

package kubernetes

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
	"github.com/cairn-kv/cairn/test/process"
)

var seed = flag.Uint64("seed", 1, "chooses the order of the mistakes, their names and the sources")

const createShop = `k="kubectl -n shop"
kubectl create namespace shop
$k wait --for=create sa/default --timeout=5m
$k create deployment web --image shop/web:1.4 --replicas 2
# Without nodes, no Pod gets ready, so a rolling update would never end.
$k patch deployment web -p '{"spec": {"strategy": {"type": "Recreate", "rollingUpdate": null}}}'
$k expose deployment web --port 80
$k create configmap settings --from-literal pool=10 --from-literal debug=off
$k create secret generic db --from-literal password=hunter2
$k create serviceaccount robot
$k create role reader --verb get --resource pods
$k create rolebinding reader --role reader --serviceaccount shop:robot
$k create clusterrole shop:auditor --verb get --resource pods
$k create ingress web --rule shop.example/=web:80
$k create cronjob report --image none --schedule '0 0 29 2 *'
$k create job migrate --image none
$k create poddisruptionbudget web --selector app=web --min-available 50%
$k create quota limits --hard pods=100
$k autoscale deployment web --max 5
$k apply -f testdata/shop.yaml
$k wait --for condition=Established crd/caches.shop.example --timeout=5m
kubectl create namespace pay
for namespace in shop pay; do
	kubectl -n $namespace create -f - <<<'{"apiVersion": "shop.example/v1", "kind": "Cache",
		"metadata": {"name": "main"}, "size": 1}'
done
kubectl -n pay create configmap rates --from-literal eur=1
kubectl create secret generic revoked
kubectl create secret generic kept
kubectl create configmap settings --from-literal pool=1
kubectl -n pay wait --for=create sa/default --timeout=5m`

// deliberateChanges follow the snapshot. No undo may take them back.
const deliberateChanges = `kubectl delete secret revoked
kubectl create configmap later
kubectl patch configmap settings -p '{"data": {"pool": "2"}}'`

// victims has objects by the names that kubectl takes for their kind, with a wrong command.
var victims = []struct{ kinds, name, overwrite string }{
	{"deploy deployment Deployments.apps", "web", "set image %s '*=wrong'"},
	{"cm configmaps", "settings", `patch %s -p '{"data": {"pool": "wrong"}}'`},
	{"secret secrets", "db", `patch %s -p '{"stringData": {"password": "hunter3"}}'`},
	{"svc service", "web", "set selector %s app=wrong"},
	{"svc services", "outside", "label %s a=wrong"},
	{"sa ServiceAccount", "robot", "annotate %s a=wrong"},
	{"role roles.rbac.authorization.k8s.io", "reader", `patch %s -p '{"rules": []}'`},
	{"rolebinding", "reader", "set subject %s --user wrong"},
	{"clusterrole", "shop:auditor", `patch %s -p '{"rules": []}'`},
	{"ing ingress ingresses", "web", `patch %s -p '{"spec": {"ingressClassName": "wrong"}}'`},
	{"cj cronjobs.v1.batch", "report", "set image %s '*=wrong'"},
	{"job", "migrate", "label %s a=wrong"},
	{"pdb", "web", `patch %s -p '{"spec": {"minAvailable": 9}}'`},
	{"quota", "limits", `patch %s -p '{"spec": {"hard": {"pods": "1k"}}}'`},
	{"hpa", "web", `patch %s -p '{"spec": {"maxReplicas": 50}}'`},
	{"sts statefulset", "db", "scale %s --replicas 0"},
	{"ds", "agent", "set env %s A=wrong"},
	{"netpol networkpolicies", "web", `patch %s -p '{"spec": {"ingress": []}}'`},
	{"pvc", "data", "label %s a=wrong"},
	{"ca cache caches.shop.example", "main", `patch %s --type merge -p '{"size": 9}'`},
	{"crd", "caches.shop.example", "label %s a=wrong"},
	{"ns namespace", "pay", "label %s a=wrong"},
	{"ns namespace", "shop", "label %s a=wrong"},
}

func TestMistakesOfKubectlAreUndoneOnEtcd(t *testing.T) {
	s := startSite(t, []string{startEtcd(t)})
	s.undoMistakes([]pastSource{{}, {" --backup ~/snapshot.db", true}})
}

// Here the Secrets are encrypted, too.
func TestMistakesOfKubectlAreUndoneOnCairn(t *testing.T) {
	archive := t.TempDir()
	members := process.NewGroup(t, 1, "--history-keep=24h", "--archive="+archive,
		"--archive-key-file=none")
	s := newSiteOn(t, members.Members[0].URL())
	s.undoMistakes([]pastSource{{}, {"", true}, {" --backup ~/snapshot.db", true},
		{" --command-timeout 1m --archive " + archive, true}})
}

// pastSource is where an undo finds the old objects.
type pastSource struct {
	flags     string
	compacted bool // the store compacts its history after the mistake
}

func (s *site) undoMistakes(sources []pastSource) {
	s.t.Logf("-seed %d", *seed)
	random := rand.New(rand.NewPCG(*seed, uint64(len(sources))))
	s.shell(createShop)
	s.Await("the shop", s.shopRuns)
	s.shell("cairn snapshot save ~/snapshot.db\n" + deliberateChanges)
	want, secretIsNew := s.inventory(), false
	for _, i := range random.Perm(2 * len(victims)) {
		victim, deletes := victims[i/2], i%2 == 0
		kinds := strings.Fields(victim.kinds)
		object := kinds[random.IntN(len(kinds))] + "/" + victim.name + " -n shop"
		if deletes {
			s.shell("kubectl delete " + object)
			s.checkCreatable(object)
		} else {
			s.shell("kubectl " + fmt.Sprintf(victim.overwrite, object))
		}
		source := sources[random.IntN(len(sources))]
		if source.compacted {
			s.compact()
		}
		line := "kubectl cairn undo " + object + source.flags
		fromBackup := strings.Contains(source.flags, "--backup")
		if random.IntN(2) == 0 && !fromBackup {
			line = s.adviceOf("cairn kube history " + object + source.flags)
		}
		// Encryption hides the UID, so a Secret from an earlier undo counts as another object.
		isSecret := strings.HasPrefix(object, "secret")
		if isSecret && s.encrypted && secretIsNew && fromBackup && !deletes {
			require.Contains(s.t, s.shell(line), "(--changed resets them)")
			line += " --changed"
		}
		secretIsNew = secretIsNew || (deletes && (isSecret || victim.name == "shop"))
		line = s.adviceOf(line)
		// Only this deletion takes owners with it whose objects must come back.
		require.Equal(s.t, deletes && victim.name == "shop",
			strings.Contains(line, "--pause-controllers"), line)
		require.Contains(s.t, s.shell(line), "Done: ")
		s.Await(object, s.shopRuns)
	}
	time.Sleep(time.Minute) // real time: the controllers get a chance to do harm
	got := s.inventory()
	for name := range want {
		assert.Equal(s.t, want[name], got[name], name)
		delete(got, name)
	}
	require.Empty(s.t, got, "new objects")
	require.True(s.t, s.shopRuns())
	s.t.Logf("all %d objects are as before %d mistakes", len(want), 2*len(victims))
}

// shopRuns reports whether the custom kind is served, and each workload has its right Pods.
func (s *site) shopRuns() bool {
	const show = "kubectl get -n shop ca,deploy,pods -o jsonpath='{..status.updatedReplicas}: " +
		"{.items[*].spec.containers[*].image}'"
	out, err := s.command(show).Output()
	return err == nil && string(out) == "2: none none shop/web:1.4 shop/web:1.4"
}

// checkCreatable lets the API server validate what get prints of a deleted object.
func (s *site) checkCreatable(object string) {
	out, err := s.command("set -o pipefail; cairn kube get " + object +
		" --backup ~/snapshot.db -o yaml | kubectl create --dry-run=server -f -").CombinedOutput()
	if strings.HasPrefix(object, "secret") && s.encrypted {
		require.Contains(s.t, string(out), "is encrypted by Kubernetes")
	} else {
		require.NoError(s.t, err, "%s", out)
	}
}

var printedUndo = regexp.MustCompile(`cairn kube undo .*`)

// adviceOf runs a command, and returns the last one that it prints.
func (s *site) adviceOf(line string) string {
	out := s.shell(line)
	require.NotRegexp(s.t, "hunter|aHVudGVy|managedFields", out)
	commands := printedUndo.FindAllString(out, -1)
	require.NotEmpty(s.t, commands, out)
	return commands[len(commands)-1]
}

func (s *site) compact() {
	var now struct{ Header struct{ Revision int64 } }
	require.NoError(s.t, json.Unmarshal([]byte(s.shell("cairn put mark '' -w json")), &now))
	s.shell(fmt.Sprint("cairn ctl compaction --physical ", now.Header.Revision))
}

// inventory returns the content and the UID of each object in the cluster, apart from those that
// Kubernetes makes anew.
func (s *site) inventory() map[string]manifest.Object {
	all := s.items("kubectl get -A -o json " + s.storedKinds())
	for name, o := range all {
		metadata, labels := o.Map("metadata"), o.Map("metadata", "labels")
		if metadata["ownerReferences"] != nil {
			delete(all, name)
		}
		if o["kind"] == "IPAddress" || o["kind"] == "APIService" ||
			labels["endpoints.kubernetes.io/managed-by"] != nil {
			all[name] = manifest.Object{"spec": o["spec"]}
		}
		delete(o, "status")
		delete(metadata, "generation")
		delete(o.Map("metadata", "annotations"), "deployment.kubernetes.io/revision")
		delete(o.Map("metadata", "annotations"), "deprecated.daemonset.template.generation")
	}
	return all
}
