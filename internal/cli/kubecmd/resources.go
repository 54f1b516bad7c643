package kubecmd

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// resource is a kind of objects, with the names that kubectl takes for it.
type resource struct {
	folder     string
	group      string
	names      []string // in lower case; the first one is the plural
	namespaced bool
}

// builtInKinds has the kinds of each group, in the form SINGULAR[,SHORT...][=FOLDER]. The usual
// folder is the plural. A kind that is missing here is found by its folder.
var builtInKinds = []struct {
	group         string
	namespaced    string
	clusterScoped string
}{
	{"", `configmap,cm endpoints,ep=services/endpoints event,ev limitrange,limits pod,po
		persistentvolumeclaim,pvc podtemplate replicationcontroller,rc=controllers secret
		resourcequota,quota serviceaccount,sa service,svc=services/specs`,
		"namespace,ns node,no=minions persistentvolume,pv"},
	{"admissionregistration.k8s.io", "", `mutatingwebhookconfiguration mutatingadmissionpolicy
		mutatingadmissionpolicybinding validatingwebhookconfiguration validatingadmissionpolicy
		validatingadmissionpolicybinding`},
	{"apiextensions.k8s.io", "", "customresourcedefinition,crd,crds=" + kube.Definitions},
	{"apiregistration.k8s.io", "", "apiservice=" + kube.APIServices},
	{"apps", "controllerrevision daemonset,ds deployment,deploy replicaset,rs statefulset,sts", ""},
	{"autoscaling", "horizontalpodautoscaler,hpa", ""},
	{"batch", "cronjob,cj job", ""},
	{"certificates.k8s.io", "podcertificaterequest",
		"certificatesigningrequest,csr clustertrustbundle"},
	{"coordination.k8s.io", "lease leasecandidate", ""},
	{"discovery.k8s.io", "endpointslice", ""},
	{"events.k8s.io", "event,ev", ""},
	{"flowcontrol.apiserver.k8s.io", "", "flowschema prioritylevelconfiguration"},
	{"networking.k8s.io", "ingress,ing=ingress networkpolicy,netpol",
		"ingressclass ipaddress,ip servicecidr"},
	{"node.k8s.io", "", "runtimeclass"},
	{"policy", "poddisruptionbudget,pdb", "podsecuritypolicy,psp=podsecuritypolicy"},
	{"rbac.authorization.k8s.io", "role rolebinding", "clusterrole clusterrolebinding"},
	{"resource.k8s.io", "resourceclaim resourceclaimtemplate", "deviceclass resourceslice"},
	{"scheduling.k8s.io", "", "priorityclass,pc"},
	{"storage.k8s.io", "csistoragecapacity",
		"csidriver csinode storageclass,sc volumeattachment volumeattributesclass,vac"},

	{"apps.openshift.io", "deploymentconfig,dc", ""},
	{"build.openshift.io", "build buildconfig,bc", ""},
	{"image.openshift.io", "imagestream,is", "image"},
	{"route.openshift.io", "route", ""},
	{"template.openshift.io", "template templateinstance", ""},
	{"user.openshift.io", "", "group identity=useridentities user"},
}

// categoryAll is what "kubectl get all" lists.
const categoryAll = "po,rc,svc,ds,deploy,rs,sts,hpa,cj,job"

func pluralOf(singular string) string {
	switch {
	case singular == "endpoints":
		return singular
	case strings.HasSuffix(singular, "s"):
		return singular + "es"
	case strings.HasSuffix(singular, "y"):
		return strings.TrimSuffix(singular, "y") + "ies"
	}
	return singular + "s"
}

func builtInResources(root kube.Root) (all []resource) {
	for _, row := range builtInKinds {
		prefix := ""
		if strings.HasSuffix(row.group, ".openshift.io") {
			prefix = kube.OpenShiftKinds
		}
		if prefix != "" && root != kube.OpenShiftRoot {
			continue
		}
		for i, kinds := range []string{row.namespaced, row.clusterScoped} {
			for kind := range strings.FieldsSeq(kinds) {
				list, folder, _ := strings.Cut(kind, "=")
				names := strings.Split(list, ",")
				plural := pluralOf(names[0])
				all = append(all, resource{folder: prefix + cmp.Or(folder, plural),
					group: row.group,
					names: append([]string{plural}, names...), namespaced: i == 0})
			}
		}
	}
	return all
}

// definedResource returns the kind that a CRD defines.
func definedResource(k kube.Key, value []byte) (_ resource, readable bool) {
	definition, err := manifest.Decode(value)
	plural, group, _ := strings.Cut(k.Name, ".")
	r := resource{folder: group + "/" + plural, group: group, names: []string{plural},
		namespaced: definition.Map("spec")["scope"] != "Cluster"}
	names := definition.Map("spec", "names")
	shortNames, _ := names["shortNames"].([]any)
	for _, name := range append(shortNames, names["singular"], names["kind"]) {
		if name, ok := name.(string); ok {
			r.names = append(r.names, strings.ToLower(name))
		}
	}
	return r, err == nil
}

// storedResource returns the kind of an object that has no readable definition.
func storedResource(k kube.Key, value []byte) resource {
	o := kube.Decode(value)
	plural, group, _ := strings.Cut(k.Resource(), ".")
	singular := strings.ToLower(cmp.Or(o.Kind, strings.TrimSuffix(plural, "s")))
	return resource{folder: k.Folder, group: cmp.Or(group, path.Dir(o.APIVersion)),
		names:      []string{plural, singular},
		namespaced: k.Namespace != ""}
}

var versionPrefix = regexp.MustCompile(`^v\d+((alpha|beta)\d+)?(\.|$)`)

// isCalled takes NAME, NAME.GROUP and NAME.VERSION.GROUP. As for kubectl, the start of a group is
// enough.
func (r resource) isCalled(word string) bool {
	name, group, _ := strings.Cut(strings.ToLower(word), ".")
	return slices.Contains(r.names, name) && (strings.HasPrefix(r.group, group) ||
		strings.HasPrefix(r.group, versionPrefix.ReplaceAllString(group, "")))
}

func (r resource) String() string { return kube.Key{Folder: r.folder}.Resource() }

// findResource returns nil if no kind has a name, and an error if several have it.
func findResource(all []resource, word string) (*resource, error) {
	var found *resource
	var choices []string
	for _, r := range all {
		if r.String() == word {
			return &r, nil
		}
		if r.isCalled(word) && !slices.Contains(choices, r.String()) {
			found, choices = &r, append(choices, r.String())
		}
	}
	if len(choices) > 1 {
		return nil, fmt.Errorf("%q can mean several kinds. Name one of %q", word, choices)
	}
	return found, nil
}

// namesOf returns the forms of KIND/NAME for an object.
func namesOf(k kube.Key, known []resource) []string {
	kind := storedResource(k, nil)
	if i := slices.IndexFunc(known, func(r resource) bool { return r.folder == k.Folder }); i >= 0 {
		kind = known[i]
	}
	var names []string
	for _, name := range kind.names {
		names = append(names, name+"/"+k.Name, name+"."+kind.group+"/"+k.Name)
	}
	return names
}
