//go:build e2e && linux

package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/controlplane"
)

// TestKubernetesWorksAfterEachUndo judges by what the controllers make of an undo, and not by the
// bytes. All trials share one control plane and one wait.
func TestKubernetesWorksAfterEachUndo(t *testing.T) {
	t.Logf("-seed %d", *seed)
	random := rand.New(rand.NewPCG(*seed, 0))
	s := newSiteOn(t, startEtcd(t))
	failures := map[string]error{}
	t.Run("another cluster", func(t *testing.T) {
		failures["operator with CBOR"] = runForeignCluster(t, s.stdout("echo -n ~/foreign.db"))
	})

	for _, one := range trials {
		s.setUp(one)
	}
	s.shell("cairn snapshot save ~/own.db")
	s.compact()
	for _, i := range random.Perm(len(trials)) {
		source := []string{"", "--backup $HOME/own.db"}[random.IntN(2)]
		failures[trials[i].name] = s.play(trials[i], source)
	}

	time.Sleep(time.Minute) // real time: the controllers get a chance to do harm
	for _, one := range trials {
		_, err := s.runIn(one, one.verdict)
		failures[one.name] = errors.Join(failures[one.name], err)
	}
	for _, field := range []string{"spec.clusterIP", "nodePort", "podCIDR", "volumeName"} {
		all := strings.Fields(s.stdout("kubectl get -A svc,no,pvc -o jsonpath={.." + field + "}"))
		slices.Sort(all)
		if len(slices.Compact(slices.Clone(all))) < len(all) {
			failures[field] = fmt.Errorf("given out twice: %v", all)
		}
	}
	// This is the last one, because an unreadable Secret would fail the others, too.
	_, failures["foreign secret"] = s.runIn(trial{name: "default"},
		`cairn kube undo secret/db --backup ~/foreign.db --yes || k create secret generic db
		k get secret/db`)

	for name, err := range failures {
		assert.NoError(t, err, name)
	}
	s.RestartServer()
}

// runForeignCluster saves a snapshot of a cluster whose key has the same name and another secret.
// That cluster stores CBOR, so the operator has a second trial there.
func runForeignCluster(t *testing.T, snapshot string) error {
	s := startSite(t, []string{startEtcd(t)}, "--service-cluster-ip-range=10.9.0.0/24",
		"--feature-gates=CBORServingAndStorage=true", "--encryption-provider-config",
		controlplane.File(t, strings.Replace(encryption, "MDEy", "OTk5", 1)))
	s.stopManager()
	s.shell(`kubectl create secret generic db; kubectl create service clusterip web --tcp 80
cairn snapshot save ` + snapshot)

	s.setUp(operatorTrial)
	require.Contains(t, s.stdout("cairn get /registry/example.com/pools/operator/p"), "\xd9\xd9\xf7")
	undoErr := s.play(operatorTrial, "")
	_, err := s.runIn(operatorTrial, operatorTrial.verdict)
	return errors.Join(undoErr, err)
}

func (s *site) runIn(one trial, script string) (string, error) {
	cmd := s.command(". testdata/judge.sh\n" + strings.ReplaceAll(script, "\t", " "))
	cmd.Env = append(slices.Clone(cmd.Env), "NS="+one.name, "HELM="+os.Getenv("HELM"))
	out, err := cmd.CombinedOutput()
	s.t.Logf("%s: %s\n%s", one.name, script, out[max(0, len(out)-1500):])
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", script, err, out[max(0, len(out)-300):])
	}
	return string(out), err
}

func (s *site) setUp(one trial) {
	require.NoError(s.t, os.Mkdir(s.stdout("echo -n ~/"+one.name), 0o700))
	s.create("/api/v1/namespaces", one.name, "", `"spec": {}`)
	_, err := s.runIn(one, one.setup)
	require.NoError(s.t, err)
}

// play makes a mistake, and takes it back.
func (s *site) play(one trial, source string) error {
	var now struct{ Header struct{ Revision int64 } }
	require.NoError(s.t, json.Unmarshal([]byte(s.stdout("cairn get none -w json")), &now))
	_, err := s.runIn(one, one.mistake)
	require.NoError(s.t, err)

	ask := strings.NewReplacer("$PAST", source, "$SINCE", fmt.Sprint("rev:", now.Header.Revision))
	if err := s.followAdvice(one, ask.Replace(one.ask)); err != nil {
		return err
	}
	_, err = s.runIn(one, one.next)
	return err
}

var (
	refusalStep = regexp.MustCompile(`Left out: [^:]*: its? .*: (cairn .*)`)
	printedStep = regexp.MustCompile(`cairn (kube )?undo .*`)
)

// followAdvice runs a command, and then each command that the one before it has printed.
func (s *site) followAdvice(one trial, line string) error {
	for range 5 {
		out, err := s.runIn(one, line)
		refusal, steps := refusalStep.FindStringSubmatch(out), printedStep.FindAllString(out, -1)
		switch {
		case strings.Contains(line, " --yes"):
			return err
		case refusal != nil && strings.Contains(out, "Nothing to bring back"):
			out, err = s.runIn(one, line+" --yes")
			if err == nil || strings.Contains(out, "Done") {
				return fmt.Errorf("the refusal has not held: %s", out)
			}
			line = refusal[1]
		case strings.Contains(out, "Add --yes"):
			line += " --yes"
		case steps == nil:
			return err
		default:
			line = steps[len(steps)-1]
		}
	}
	return fmt.Errorf("the advice does not end: %s", line)
}
