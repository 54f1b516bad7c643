//go:build e2e && linux

package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// fluxTrial gives Helm's own record the place that it has with Flux's targetNamespace. It then
// makes the requests of an uninstall, which the command line of Helm cannot do for such a release.
var fluxTrial = trial{name: "target",
	setup: installWiki + ` --set secret=true
		kubectl create namespace flux
		k create secret generic other # it shows which key the API server has
		k get secret/sh.helm.release.v1.wiki.v1 -o json |
			kubectl patch --local -f - -o json --type merge -p \
				'metadata: {namespace: flux, uid: null, resourceVersion: null}' | kubectl create -f -
		k delete secret/sh.helm.release.v1.wiki.v1
		kubectl label -n flux secret/sh.helm.release.v1.wiki.v1 modifiedAt=1 --overwrite
		cairn snapshot save ~/flux.db`,
	mistake: `kubectl label -n flux secret/sh.helm.release.v1.wiki.v1 status=uninstalling --overwrite
		k delete deploy/wiki clusterrole/$NS secret/wiki
		kubectl delete -n kube-public role/$NS
		kubectl delete -n flux secret/sh.helm.release.v1.wiki.v1`,
	verdict: `k get deploy/wiki clusterrole/$NS; kubectl get -n kube-public role/$NS
		[[ $("$HELM" status -n flux wiki) = *"STATUS: deployed"* ]]`}

func TestAReleaseOfFluxComesBack(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *site{
		"plain":     func(t *testing.T) *site { return startSite(t, []string{startEtcd(t)}) },
		"encrypted": func(t *testing.T) *site { return newSiteOn(t, startEtcd(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			s, one := start(t), fluxTrial
			s.AwaitText(managerLease, "holderIdentity") // the undo may pause the controllers
			s.setUp(one)
			for _, one.ask = range []string{
				"cairn kube history -n flux --since $SINCE",
				"cairn kube undo secret/sh.helm.release.v1.wiki.v1 -n flux --backup ~/flux.db",
			} {
				require.NoError(t, s.play(one, ""))
				_, err := s.runIn(one, one.verdict)
				require.NoError(t, err)
				s.shell("kubectl get -n target secret/wiki || kubectl create -n target secret generic wiki")
			}
		})
	}
}
