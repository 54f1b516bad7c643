package checks

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// facts is a cluster that the undo does not change. Its API server has restarted.
type facts struct {
	Cluster
	objects map[kube.Key]string
}

func (f facts) Live(k kube.Key) Value  { return value(f.objects[k]) }
func (f facts) After(k kube.Key) Value { return f.Live(k) }

func (f facts) Before(k kube.Key) Value {
	if k.Name == "bs.x.io" { // it was deleted since
		return value(object("CustomResourceDefinition", `"spec":{}`))
	}
	return f.Live(k)
}

func (facts) Restarted() bool                { return true }
func (facts) Dependents(string) []kube.Key   { return nil }
func (facts) Finished(kube.Key, string) bool { return false }

func (facts) Foreign() bool { return false }

func (facts) Rival(kube.Key, kube.Allocation) (kube.Key, bool) { return kube.Key{}, false }

func (f facts) Uses(folder string, form kube.Form) bool {
	for k := range f.objects {
		if k.Folder == folder && (form == "" || f.Live(k).Form == form) {
			return true
		}
	}
	return false
}

func value(text string) Value {
	if text == "" {
		return Value{}
	}
	return Read([]byte(text))
}

// object returns one in JSON. A field in rest replaces an earlier one.
func object(kind, rest string) string {
	return `{"apiVersion":"v1","kind":"` + kind + `","metadata":{"uid":"u"},` + rest + `}`
}

func TestVerdicts(t *testing.T) {
	const secret = "k8s:enc:kms:v2:plugin:data"
	crd := func(scope, version string) string {
		return object("CustomResourceDefinition", fmt.Sprintf(`"spec":{"scope":%q,"versions":`+
			`[{"name":%q}]},"status":{"storedVersions":[%[2]q]}`, scope, version))
	}
	volume := func(claim, policy string) string {
		return object("PersistentVolume", fmt.Sprintf(`"spec":{"persistentVolumeReclaimPolicy":%q,`+
			`"claimRef":{"namespace":"n","name":"c","uid":%q}}`, policy, claim))
	}
	hook := func(policy string) string {
		return object("MutatingWebhookConfiguration", `"webhooks":[{"failurePolicy":"`+policy+
			`","clientConfig":{"service":{"namespace":"n","name":"gone"}}}]`)
	}
	claim := func(uid, volume string) string {
		return object("PersistentVolumeClaim",
			fmt.Sprintf(`"metadata":{"uid":%q},"spec":{"volumeName":%q}`, uid, volume))
	}
	set := func(replicas int, whenScaled string) string {
		return object("StatefulSet", fmt.Sprintf(`"spec":{"replicas":%d,`+
			`"persistentVolumeClaimRetentionPolicy":{"whenScaled":%q}}`, replicas, whenScaled))
	}
	in := facts{objects: map[kube.Key]string{}}
	for key, text := range map[string]string{
		kube.Definitions + "/as.x.io":      crd("Namespaced", "v2"),
		kube.APIServices + "/v1alpha4.a.b": object("APIService", `"spec":{}`),
		"x.io/as/n/live":                   secret,
		"secrets/n/rotated":                "k8s:enc:kms:v2:plugin:\x0a\x01x\x12\x02k2",
		"secrets/n/live":                   secret,
		"persistentvolumeclaims/n/c":       claim("u", "kept"),
		"persistentvolumes/kept":           volume("u", "Retain"),
		"minions/node":                     object("Node", `"spec":{}`),
	} {
		in.objects[kube.Root("").Parse(key)] = text
	}
	for _, c := range []struct {
		key     string
		old     string
		live    string
		verdict Verdict
		text    string // empty for no finding with a text
	}{
		{"secrets/n/a", secret, "", Write, ""},
		{"secrets/n/a", "k8s:enc:kms:v2:other:data", "", Refuse, "k8s:enc:kms:v2:other:,"},
		{"secrets/n/a", "k8s:enc:kms:v2:plugin:\x0a\x01:\x12\x02k1", "", Refuse, "v2:plugin:k1,"},
		{"secrets/n/a", "k8s:enc:kms:v2:plugin:\x0a\x01:\x12\x02k2", "", Write, ""},
		{"y.io/aggregated/a", object("A", `"spec":{}`), "", Write, ""},
		{"statefulsets/n/a", set(3, "Delete"), set(5, "Retain"), Refuse, "fewer replicas"},
		{"statefulsets/n/a", set(3, "Retain"), set(5, "Delete"), Write, ""},
		{"statefulsets/n/a", set(3, "Delete"), set(3, "Delete"), Write, ""},
		{"secrets/n/a", object("Secret", `"data":{}`), "", Refuse, "identity"},
		{"secrets/n/a", "k8s\x00damaged", "", Refuse, "damaged"},
		{"things/a", object("T", `"apiVersion":"a.b/v1beta1"`), "", Write, ""},
		{"things/a", object("T", `"apiVersion":"a.b/v1alpha4"`), "", Write, ""},
		{"things/a", object("T", `"apiVersion":"a.b/v1alpha3"`), "", Refuse, "no longer serves"},
		{"x.io/as/n/a", secret, "", Write, ""},
		{"x.io/as/n/live", object("A", `"apiVersion":"x.io/v2"`),
			object("A", `"apiVersion":"x.io/v3"`), Write, "shows its old status"},
		{"ranges/serviceips", object("R", `"data":""`), object("R", `"data":"AQ=="`),
			Skip, "maintains"},
		{"x.io/as/a", secret, "", Refuse, "scope"},
		{"x.io/bs/a", object("B", `"spec":{}`), "", Refuse, "bs.x.io is gone"},
		{kube.Definitions + "/as.x.io", crd("Namespaced", "v1"), crd("Namespaced", "v2"),
			Refuse, "version"},
		{"mutatingwebhookconfigurations/a", hook("Fail"), "", Refuse, "services/gone"},
		{"mutatingwebhookconfigurations/a", hook("Ignore"), "", Write, ""},
		{"namespaces/n", object("Namespace", `"metadata":{"deletionTimestamp":"x"}`),
			object("Namespace", `"spec":{}`), Refuse, "would delete the live one"},
		{"persistentvolumeclaims/n/c", claim("old", "lost"), claim("u", "kept"),
			Refuse, "gone or taken"},
		{"persistentvolumeclaims/n/c", secret, secret, Refuse, "encrypted"},
		{"persistentvolumes/v", volume("old", "Delete"), volume("old", "Retain"),
			Refuse, "delete its data"},
		{"persistentvolumes/v", volume("old", "Retain"), volume("u", "Retain"),
			Refuse, "uses it now"},
		{"persistentvolumes/v", "", volume("u", "Retain"), Refuse, "uses it now"},
		{"jobs/n/a", object("Job", `"spec":{"suspend":true}`), "", Write, ""},
		{"jobs/n/a", object("Job", `"spec":{}`),
			object("Job", `"status":{"conditions":[{"type":"Failed","status":"True"}]}`), Skip, "second time"},
		{"cronjobs/n/a", object("CronJob", `"spec":{}`), "", Write, "may start a Job"},
		{"pods/n/a", object("Pod", `"spec":{"nodeName":"node","restartPolicy":"Never"}`), "", Write, "will not run"},
		{"pods/n/a", object("Pod", `"spec":{"nodeName":"gone"}`), "", Refuse, "node gone"},
	} {
		key := kube.Root("").Parse(c.key)
		found := Judge(Change{Key: key, Old: value(c.old), Live: value(c.live)}, in)
		if c.text == "" {
			require.Empty(t, found, "%v", c)
			continue
		}
		require.Len(t, found, 1, "%v", c)
		require.Equal(t, c.verdict, found[0].Verdict, "%v", c)
		require.Contains(t, found[0].Text, c.text)
	}
}

func TestAnExpiredJobMayEnd(t *testing.T) {
	job := object("Job", `"spec":{"ttlSecondsAfterFinished":0},`+
		`"status":{"conditions":[{"type":"Complete","status":"True"}]}`)
	require.Equal(t, []Finding{{MayEnd: true}},
		Judge(Change{Key: kube.Key{Folder: "jobs", Name: "a"}, Old: value(job)}, facts{}))
}

func TestEncryptedValuesAreNotAssumedToBeHarmless(t *testing.T) {
	const secret = "k8s:enc:aescbc:v1:key1:data"
	in := facts{objects: map[kube.Key]string{{Folder: kube.Claims, Name: "c"}: secret}}
	for folder, want := range map[string]Verdict{
		"statefulsets": Refuse, kube.Claims: Refuse, "validatingwebhookconfigurations": Write,
	} {
		found := Judge(Change{kube.Key{Folder: folder}, value(secret), value(secret), true}, in)
		require.Len(t, found, map[Verdict]int{Refuse: 1, Write: 2}[want])
		require.Equal(t, want, found[0].Verdict, folder)
		require.Contains(t, found[0].Text, "is encrypted")
	}
	in.objects[kube.Key{Folder: kube.Namespaces, Name: "n"}] = object("Namespace",
		`"metadata":{"deletionTimestamp":"x"}`)
	require.Empty(t, resetsHidden(Change{kube.Key{Folder: kube.Claims, Namespace: "n"},
		value(secret), value(secret), true}, in), "only the undo can save this claim")
	found := Judge(Change{Key: kube.Key{Folder: "statefulsets"},
		Old:  value(object("StatefulSet", `"spec":{}`)),
		Live: value(object("StatefulSet", `"metadata":{"uid":"new"}`))}, in)
	require.Len(t, found, 1)
	require.Equal(t, Refuse, found[0].Verdict, "the live object may own the encrypted claim")
}
