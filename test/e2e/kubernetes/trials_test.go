//go:build e2e && linux

package kubernetes

// trial is one mistake in a namespace of its own. Its scripts can use testdata/judge.sh.
type trial struct {
	name    string
	setup   string
	mistake string
	// ask is what the user types first. The judge then runs what cairn prints. $PAST is empty, or
	// names the cluster's own snapshot. $SINCE is the moment before the mistake.
	ask string
	// next follows the undo at once, and verdict when the controllers have settled.
	next    string
	verdict string
}

const (
	whatIsGone  = "cairn kube history -n $NS --since $SINCE"
	installWiki = "helm upgrade --install wiki testdata/wiki"
	wikiWorks   = `k get deploy/wiki clusterrole/$NS; kubectl get -n kube-public role/$NS
		helm upgrade wiki testdata/wiki`
	databaseWorks = "has_files; k get pod/pg-0"
)

var operatorTrial = trial{name: "operator", setup: "pool; operate",
	mistake: `k patch pool/p --type merge -p 'spec: {size: 100}'; operate
		k patch pool/p --subresource status --type merge -p 'status: {primary: second}'
		k patch pool/p --field-manager operator --type merge -p 'spec: {zone: chosen}'`,
	ask:     "cairn kube undo pool/p -n $NS $PAST",
	verdict: `operate; equal "$(<~/$NS/size) $(field pool/p .status.primary)" "1 second"`}

var trials = []trial{
	operatorTrial,
	{name: "cronjob", setup: "k create cronjob c --image good --schedule '0 0 29 2 *'",
		mistake: `k set image cj/c '*=wrong'
			k patch cj/c --subresource status -p 'status: {lastSuccessfulTime: "2024-02-29T00:00:00Z"}'`,
		ask: "cairn kube undo cj/c -n $NS $PAST",
		verdict: `equal "$(field cj/c ..image) $(field cj/c ..generation)" "good 3"
			equal "$(field cj/c .status.lastSuccessfulTime)" 2024-02-29T00:00:00Z`},
	{name: "definition", setup: "define Gear",
		mistake: `k patch crd/gears.example.com --type json -p '[
			{op: copy, from: /spec/versions/0, path: /spec/versions/1},
			{op: add, path: /spec/versions/1/name, value: v2},
			{op: add, path: /spec/versions/0/storage, value: false}]'`,
		ask: "cairn kube undo crd/gears.example.com",
		verdict: `k label crd/gears.example.com still=valid
			equal "$(field crd/gears.example.com '.status.storedVersions[*]')" v1`},

	{name: "database", setup: "database", mistake: "k delete sts/pg pvc/data-pg-0",
		ask: "cairn kube undo sts/pg -n $NS $PAST", verdict: databaseWorks},
	{name: "claim-first", setup: "database", mistake: "k delete pvc/data-pg-0 sts/pg",
		ask: "cairn kube undo sts/pg -n $NS", verdict: databaseWorks},
	{name: "claim-again", setup: "database",
		mistake: `k scale sts/pg --replicas 0; k wait --for delete pod/pg-0 --timeout=5m
			k delete pvc/data-pg-0; k scale sts/pg --replicas 1
			k wait --for create pvc/data-pg-0 --timeout=5m; await pvc/data-pg-0 .status.phase Bound`,
		ask: "cairn kube undo pvc/data-pg-0 -n $NS", verdict: databaseWorks},
	{name: "retained", setup: "volume Retain", mistake: "k delete pvc/data-pg-0; k delete pv/$NS",
		ask: "cairn kube undo pvc/data-pg-0 -n $NS $PAST", verdict: "has_files"},
	{name: "released", setup: "volume Delete",
		mistake: `k patch pv/$NS -p 'spec: {persistentVolumeReclaimPolicy: Retain}'
			k delete pvc/data-pg-0; await pv/$NS .status.phase Released`,
		ask:     "cairn kube undo pv/$NS pvc/data-pg-0 -n $NS $PAST",
		verdict: `has_files; equal "$(field pv/$NS .spec.persistentVolumeReclaimPolicy)" Delete`},
	{name: "terminating", setup: "volume Delete; k delete pv/$NS --wait=false",
		ask: "cairn kube undo pv/$NS", verdict: "has_files"},
	{name: "printed-volume", setup: "volume Delete",
		mistake: `cairn del /registry/persistentvolumes/$NS; await pvc/data-pg-0 .status.phase Lost
			k delete pvc/data-pg-0`,
		ask:     "cairn kube get pv/$NS pvc/data-pg-0 -n $NS --backup ~/own.db -o yaml | k create -f -",
		verdict: "has_files"},
	{name: "printed-dependent",
		setup: `k create cm owner; k create cm part; k patch cm/part -p "metadata: {ownerReferences:
			[{apiVersion: v1, kind: ConfigMap, name: owner, uid: $(field cm/owner ..uid)}]}"`,
		mistake: "k delete cm/owner cm/part --ignore-not-found; k create cm owner",
		ask:     "cairn kube get cm owner part -n $NS --backup ~/own.db -o json | k apply -f -",
		verdict: "k get cm/part"},

	{name: "helm", setup: installWiki + "; " + installWiki + " --set secret=true",
		mistake: "helm uninstall wiki", ask: whatIsGone, verdict: "k get secret/wiki;" + wikiWorks},
	{name: "helm-hooks", setup: installWiki + " --set 'hooks={post-install,pre-delete,post-delete}'",
		mistake: "helm uninstall wiki",
		ask:     "cairn history /registry/ --prefix --since $SINCE", verdict: wikiWorks},
	{name: "helm-kept", setup: installWiki, mistake: "helm uninstall wiki --keep-history",
		ask: whatIsGone, verdict: wikiWorks},
	{name: "helm-record", setup: installWiki, mistake: "helm uninstall wiki",
		ask: "cairn kube undo secret/sh.helm.release.v1.wiki.v1 -n $NS $PAST", verdict: wikiWorks},
	{name: "helm-way-back", setup: installWiki, mistake: "helm uninstall wiki",
		ask:  "cairn kube undo secret/sh.helm.release.v1.wiki.v1 -n $NS $PAST --yes &>~/$NS/out",
		next: `k get deploy/wiki; [[ $(<~/$NS/out) =~ helm\ uninstall[[:print:]]* ]]; $BASH_REMATCH`,
		verdict: `equal "$(k get deploy/wiki clusterrole/$NS --ignore-not-found; k get secrets)" ""
			` + installWiki},
	{name: "delete-all", setup: "for name in a b c; do k create cm $name; done",
		mistake: "k delete cm --all", ask: "cairn kube history cm -n $NS --since $SINCE",
		verdict: "k get cm a b c"},

	{name: "node-again", setup: "register $NS; k label node/$NS disk=ssd",
		mistake: "k delete node/$NS; register $NS", ask: "cairn kube undo node/$NS --changed",
		verdict: `equal "$(field node/$NS .metadata.labels.disk)" ssd`},
	{name: "node-taints",
		setup: `register $NS
			k taint node $NS gpu:NoSchedule node.cloudprovider.kubernetes.io/shutdown:NoSchedule`,
		mistake: "k taint node $NS gpu- node.cloudprovider.kubernetes.io/shutdown-",
		ask:     "cairn kube undo node/$NS $PAST",
		verdict: `taints=$(field node/$NS .spec.taints); [[ $taints = *gpu* && $taints != *shutdown* ]]`},
	{name: "node-range", setup: "register $NS",
		mistake: `range=$(field node/$NS .spec.podCIDR); k delete node/$NS
			register rival "podCIDR: $range"`,
		ask: "cairn kube undo node/$NS $PAST", verdict: "k get node $NS rival"},
	{name: "port-free", setup: "k create service nodeport web --tcp 80 --node-port 30001",
		mistake: "k patch svc/web -p 'spec: {type: ClusterIP}'",
		ask:     "cairn kube undo svc/web -n $NS $PAST",
		next:    "k create service nodeport rival --tcp 80 --node-port 30001 || true",
		verdict: `equal "$(field svc ..nodePort)" 30001`},
	{name: "port-taken", setup: "k create service nodeport web --tcp 80 --node-port 30002",
		mistake: `k patch svc/web -p 'spec: {type: ClusterIP}'
			k create service nodeport rival --tcp 80 --node-port 30002`,
		ask:     "cairn kube undo svc/web -n $NS $PAST",
		verdict: `equal "$(field svc/web .spec.type)" NodePort`},
	{name: "address-taken", setup: "k create service clusterip web --tcp 80 --clusterip 10.0.0.9",
		mistake: "k delete svc/web; k create service clusterip rival --tcp 80 --clusterip 10.0.0.9",
		ask:     "cairn kube undo svc/web -n $NS $PAST", verdict: "k get svc web rival"},
	{name: "foreign-address", ask: "cairn kube undo svc/web --backup ~/foreign.db",
		verdict: `[[ $(NS=default field svc/web .spec.clusterIP) = 10.0.* ]]`},
	{name: "own-secret", setup: "k create secret generic db --from-literal a=b",
		mistake: "k delete secret/db", ask: "cairn kube undo secret/db -n $NS --backup ~/own.db",
		verdict: `equal "$(field secret/db .data.a)" Yg==`},
}
