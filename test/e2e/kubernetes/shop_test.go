//go:build e2e && linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/stretchr/testify/require"
)

const (
	chains     = 25 // each has 12 objects
	containers = `"containers": [{"name": "c", "image": "none"}]`
	encryption = `{"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
"resources": [{"resources": ["secrets"], "providers": [{"aesgcm": {"keys": [
{"name": "k", "secret": "MDEyMzQ1Njc4OWFiY2RlZg=="}]}}]}]}`
	widgetDefinition = `"spec": {"group": "example.com", "scope": "Namespaced",
"names": {"plural": "widgets", "kind": "Widget"}, "versions": [{"name": "v1", "served": true,
"storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}`
	widget  = `"apiVersion": "example.com/v1", "kind": "Widget"`
	service = `"spec": {"type": "NodePort", "clusterIP": "10.0.0.%d", "selector": {"a": "app0"},
"ports": [{"port": 80, "nodePort": 300%[1]d}]}`
	storage = `"accessModes": ["ReadWriteOnce"], "storageClassName": ""`
)

// resources has the group of each kind that must come back.
var resources = map[string]string{"configmaps": "/api", "secrets": "/api", "services": "/api",
	"serviceaccounts": "/api", "pods": "/api", "persistentvolumeclaims": "/api",
	"deployments": "/apis/apps", "replicasets": "/apis/apps", "widgets": "/apis/example.com"}

func in(namespace, resource string) string {
	return path.Join(resources[resource], "v1/namespaces", namespace, resource)
}

type object struct {
	APIVersion string
	Kind       string
	Metadata   struct {
		Name              string
		UID               string
		DeletionTimestamp string
		OwnerReferences   []struct{ UID string }
	}
	Data map[string]string
	Spec any
}

func (s *site) must(method, path, body string) []byte {
	s.t.Helper()
	response, err := s.Call(method, path, body)
	require.NoError(s.t, err)
	return []byte(response)
}

// create returns the metadata that make another object depend on the new one.
func (s *site) create(path, name, metadata, rest string) string {
	s.t.Helper()
	var o object
	require.NoError(s.t, json.Unmarshal(s.must(http.MethodPost, path,
		fmt.Sprintf(`{"metadata": {%s"name": %q}, %s}`, metadata, name, rest)), &o))
	return fmt.Sprintf(`"ownerReferences": [{"apiVersion": %q, "kind": %q, "name": %q, "uid": %q}],`,
		o.APIVersion, o.Kind, name, o.Metadata.UID)
}

// openShop creates a namespace with the chains Widget, Widget, Deployment, ReplicaSet, Pod and
// Widget, ConfigMap, Secret. number is from 10 to 99.
func (s *site) openShop(ns string, number int) {
	s.create("/api/v1/namespaces", ns, "", `"spec": {}`)
	s.AwaitText(in(ns, "serviceaccounts"), `"default"`)
	s.AwaitText(in(ns, "configmaps"), "kube-root-ca.crt")
	for i := range chains {
		name := fmt.Sprint("app", i)
		top := s.create(in(ns, "widgets"), name, "", widget)
		part := s.create(in(ns, "widgets"), "a-part-of-"+name, top, widget)
		s.create(in(ns, "deployments"), name, part, fmt.Sprintf(`"spec": {
"selector": {"matchLabels": {"a": %q}},
"template": {"metadata": {"labels": {"a": %[1]q}}, "spec": {%s}}}`, name, containers))
		for j := range 4 {
			name := fmt.Sprint(name, "-", j)
			settings := s.create(in(ns, "configmaps"), name, top, `"data": {"a": "`+name+`"}`)
			s.create(in(ns, "secrets"), name, settings, `"stringData": {"password": "`+name+`"}`)
		}
	}
	s.create(in(ns, "pods"), "alone", "", `"spec": {`+containers+`}`)
	s.create(in(ns, "services"), "web", "", fmt.Sprintf(service, number))
	s.create("/api/v1/persistentvolumes", ns, "", `"spec": {`+storage+`,
"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/none"}}`)
	s.create(in(ns, "persistentvolumeclaims"), "data", "", `"spec": {`+storage+`,
"volumeName": "`+ns+`", "resources": {"requests": {"storage": "1Gi"}}}`)
	s.AwaitText(in(ns, "persistentvolumeclaims"), `"Bound"`)
	s.awaitPods(ns)
}

func (s *site) list(ns, resource string) []object {
	var list struct{ Items []object }
	require.NoError(s.t, json.Unmarshal(s.must(http.MethodGet, in(ns, resource), ""), &list))
	return list.Items
}

func (s *site) awaitPods(ns string) {
	s.Await("the Pods of "+ns, func() bool { return len(s.list(ns, "pods")) == chains+1 })
}

// objects returns a namespace as the API server shows it, without the Pods that have an owner.
func (s *site) objects(ns string) map[string]object {
	var own object
	require.NoError(s.t, json.Unmarshal(s.must(http.MethodGet, "/api/v1/namespaces/"+ns, ""), &own))
	all := map[string]object{ns: own}
	for resource := range resources {
		for _, o := range s.list(ns, resource) {
			if resource != "pods" || o.Metadata.OwnerReferences == nil {
				all[resource+"/"+o.Metadata.Name] = o
			}
		}
	}
	return all
}

func (s *site) isGone(path string) bool {
	_, err := s.Call(http.MethodGet, path, "")
	return err != nil && strings.HasPrefix(err.Error(), "404")
}
