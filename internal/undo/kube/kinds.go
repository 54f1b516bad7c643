package kube

import (
	"cmp"
	"slices"
	"strings"
)

// Kind is a row of the table of built-in kinds. A custom resource has the zero value.
type Kind struct {
	Group   string
	Name    string // empty if kubectl does not show the objects
	Short   string // the short names of kubectl, with spaces between them
	Folder  string // the table leaves it out if it is the plural
	Cluster bool   // the objects have no namespace

	Author Author
	Remade Remade
	// Makes says what the controller of a workload makes anew from the workload alone.
	Makes Products
	// EndsWith is the folder of an object with which Kubernetes deletes these, although they name
	// no owner.
	EndsWith string

	OnlyData      bool // the objects have no status and own no volumes. Helm stores records in them
	GrantsAccess  bool
	CallsWebhooks bool

	Update UpdateRules

	podPath     []field // leads to a Pod or its template; nil for a kind without Pods
	allocations []allocatedField
}

// Author says who writes the objects of a kind.
type Author uint8

// The authors.
const (
	People     Author = iota
	Kubernetes        // keeps all of them for itself
	Heartbeats        // the same, and they make most writes of a cluster
)

// Remade says what becomes of an object that has a controller. One that is not remade, such as a
// claim or a Secret, may hold something that no controller can make again.
type Remade uint8

// The fates.
const (
	NotRemade    Remade = iota
	ComesAndGoes        // its controller creates and deletes it
	AlwaysRemade        // the same, and an old one is of no use: its containers are gone
)

// Products are the objects that the controller of a workload makes.
type Products struct {
	Folder string
	// Settled names two fields of the status that differ while a rollout needs the old products.
	Settled [2]string
}

// The folders that code names.
const (
	APIServices     = "apiregistration.k8s.io/apiservices"
	Claims          = "persistentvolumeclaims"
	ConfigMaps      = "configmaps"
	CronJobs        = "cronjobs"
	Definitions     = "apiextensions.k8s.io/customresourcedefinitions"
	Endpoints       = "services/endpoints"
	Events          = "events"
	Jobs            = "jobs"
	Leases          = "leases"
	Namespaces      = "namespaces"
	Nodes           = "minions"
	Pods            = "pods"
	Secrets         = "secrets"
	ServiceAccounts = "serviceaccounts"
	ServiceRanges   = "servicecidrs"
	Services        = "services/specs"
	StatefulSets    = "statefulsets"
	Volumes         = "persistentvolumes"

	allocationMaps = "ranges"
	replicaSets    = "replicasets"
	revisions      = "controllerrevisions"
)

// Plural returns the name of the resource, without its group.
func (k Kind) Plural() string {
	name := strings.ToLower(k.Name)
	switch {
	case name == "" || name == "endpoints":
		return name
	case strings.HasSuffix(name, "s"):
		return name + "es"
	case strings.HasSuffix(name, "y"):
		return strings.TrimSuffix(name, "y") + "ies"
	}
	return name + "s"
}

// IsOfOpenShift reports whether the objects are below the second prefix of OpenShiftRoot.
func (k Kind) IsOfOpenShift() bool { return strings.HasSuffix(k.Group, ".openshift.io") }

var builtInKinds, kindsByFolder = indexKinds(table)

func indexKinds(rows []Kind) ([]Kind, map[string]*Kind) {
	rows, byFolder := slices.Clone(rows), map[string]*Kind{}
	for i := range rows {
		row := &rows[i]
		row.Folder = cmp.Or(row.Folder, row.Plural())
		if row.IsOfOpenShift() {
			row.Folder = OpenShiftKinds + row.Folder
		}
		byFolder[row.Folder] = row
	}
	return rows, byFolder
}

// Kinds returns all rows of the table.
func Kinds() []Kind { return slices.Clone(builtInKinds) }

var unlistedKind Kind

// Kind returns the facts about the kind of an object. The caller must not change them.
func (k Key) Kind() *Kind { return cmp.Or(kindsByFolder[k.Folder], &unlistedKind) }
