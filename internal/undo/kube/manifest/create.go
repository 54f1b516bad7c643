package manifest

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Creatable returns the object in a form that "kubectl create" accepts, and whose copy lasts. The
// notes have each field that it lacks for that reason, apart from the object's own UID.
func (o Object) Creatable() (_ Object, notes []string) {
	o = o.Brief()
	if o[unknownKind] != nil {
		return o, []string{fmt.Sprint(o[unknownKind], ". kubectl cannot create it from this text")}
	}
	because := func(reason string) fieldVisitor {
		return func(parent map[string]any, name, path string) {
			if value, ok := parent[name]; ok {
				text, _ := json.Marshal(value) // it has only the types of JSON
				notes = append(notes, fmt.Sprintf("left out, because %s: %s: %s", reason, path, text))
				delete(parent, name)
			}
		}
	}
	delete(o.Map("metadata"), "uid")
	o.eachTieToUID(because("it depends on an old UID"))

	leaveOut := because("kubectl create refuses it")
	eachUnknown(o.Map(), nil, leaveOut)
	switch spec := o.Map("spec"); fmt.Sprint(o["apiVersion"], " ", o["kind"]) {
	case "apiextensions.k8s.io/v1beta1 CustomResourceDefinition":
		o["apiVersion"] = "apiextensions.k8s.io/v1"
		convertDefinition(spec)
	case "apiregistration.k8s.io/v1beta1 APIService":
		o["apiVersion"] = "apiregistration.k8s.io/v1"
	case "v1 Pod":
		leaveOut(spec, "ephemeralContainers", "spec.ephemeralContainers")
	case "batch/v1 Job":
		if spec["manualSelector"] == true {
			break
		}
		leaveOut(spec, "selector", "spec.selector") // it names the old UID
		for _, path := range []string{"metadata.labels", "spec.template.metadata.labels"} {
			for _, label := range []string{"controller-uid", "batch.kubernetes.io/controller-uid"} {
				leaveOut(o.Map(strings.Split(path, ".")...), label, path+"."+label)
			}
		}
	}
	return o, notes
}

// convertDefinition turns the spec of a CRD into v1. An API server stores it as v1beta1, although
// it no longer serves that version.
func convertDefinition(spec Object) {
	versions, _ := spec["versions"].([]any)
	for old, name := range map[string]string{"validation": "schema", "subresources": "subresources",
		"additionalPrinterColumns": "additionalPrinterColumns", "selectableFields": "selectableFields"} {
		for _, item := range versions { // v1beta1 has only once what all versions share
			if version, ok := item.(map[string]any); ok && spec[old] != nil {
				version[name] = cloneValue(spec[old])
			}
		}
		delete(spec, old)
	}
	for _, item := range versions {
		version, _ := item.(map[string]any)
		columns, _ := version["additionalPrinterColumns"].([]any)
		for _, item := range columns {
			column, _ := item.(map[string]any)
			moveField(column, "JSONPath", column, "jsonPath")
		}
	}
	conversion, webhook := spec.Map("conversion"), map[string]any{}
	moveField(conversion, "webhookClientConfig", webhook, "clientConfig")
	moveField(conversion, "conversionReviewVersions", webhook, "conversionReviewVersions")
	if len(webhook) > 0 {
		conversion["webhook"] = webhook
	}
	delete(spec, "version")
	if spec["preserveUnknownFields"] == false {
		delete(spec, "preserveUnknownFields")
	}
}

func moveField(from map[string]any, oldName string, to map[string]any, newName string) {
	if value, ok := from[oldName]; ok {
		delete(from, oldName)
		to[newName] = value
	}
}
