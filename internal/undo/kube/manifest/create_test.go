package manifest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCreatableForms(t *testing.T) {
	const definition = `{"kind": "CustomResourceDefinition", "metadata": {}, "apiVersion": `
	const job = `{"kind": "Job", "apiVersion": "batch/v1", "metadata": {"labels": {"a": "b"`
	const manualJob = job + `}}, "spec": {"selector": {}, "manualSelector": true}}`
	for _, c := range []struct {
		stored, want string
		notes        int
	}{
		{definition + `"apiextensions.k8s.io/v1beta1", "spec": {"version": "v1", "validation": {},
			"versions": [{"additionalPrinterColumns": [{"JSONPath": ".a"}]}, {}],
			"conversion": {"webhookClientConfig": {}, "conversionReviewVersions": ["v1"]}}}`,
			definition + `"apiextensions.k8s.io/v1", "spec": {"versions": [
			{"schema": {}, "additionalPrinterColumns": [{"jsonPath": ".a"}]}, {"schema": {}}],
			"conversion": {"webhook": {"clientConfig": {}, "conversionReviewVersions": ["v1"]}}}}`, 0},
		{job + `, "controller-uid": "1"}}, "spec": {"selector": {}}}`, job + `}}, "spec": {}}`, 2},
		{manualJob, manualJob, 0},
		{job + `}, "annotations": {"a": "b", "pv.kubernetes.io/bind-completed": "yes"}}}`,
			job + `}, "annotations": {"a": "b"}}}`, 1},
		{job + `}, "uid": "1", "ownerReferences": []}, "data": {"kind": "a", "name": "b", "uid": "2"},
			"spec": {"claimRef": {"namespace": "a", "name": "b", "uid": "3", "resourceVersion": "4"}}}`,
			job + `}}, "data": {"kind": "a", "name": "b", "uid": "2"},
			"spec": {"claimRef": {"namespace": "a", "name": "b"}}}`, 3},
	} {
		object, err := Decode([]byte(c.stored))
		require.NoError(t, err)
		got, notes := object.Creatable()
		require.JSONEq(t, c.want, string(got.JSON()))
		require.Len(t, notes, c.notes)
		require.JSONEq(t, c.stored, string(object.JSON()))
	}
}
