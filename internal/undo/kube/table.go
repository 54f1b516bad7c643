package kube

const (
	admission    = "admissionregistration.k8s.io"
	certificates = "certificates.k8s.io"
	coordination = "coordination.k8s.io"
	flowControl  = "flowcontrol.apiserver.k8s.io"
	networking   = "networking.k8s.io"
	rbac         = "rbac.authorization.k8s.io"
	resources    = "resource.k8s.io"
	storage      = "storage.k8s.io"
)

// table has what cairn knows about each built-in kind. A kind that is missing here is found by its
// folder. TestTheAPIServerJudgesEachReset compares the column Update with a real API server.
var table = []Kind{
	{Name: "ConfigMap", Short: "cm", OnlyData: true,
		Update: UpdateRules{Limits: []Limit{fixedOnceSet("immutable")}}},
	{Name: "Endpoints", Short: "ep", Folder: Endpoints, EndsWith: Services},
	{Name: "Event", Short: "ev", Author: Heartbeats},
	{Name: "LimitRange", Short: "limits"},
	{Name: "Namespace", Short: "ns", Cluster: true},
	{Name: "Node", Short: "no", Folder: Nodes, Cluster: true,
		Update: UpdateRules{Assigned: []string{"podCIDR", "podCIDRs", "providerID"},
			Shared: "spec.taints"},
		allocations: []allocatedField{
			{pool: PodRangePool, field: field{1, "podCIDR"}},
			{pool: PodRangePool, field: field{7, "podCIDRs"}}}},
	{Name: "PersistentVolume", Short: "pv", Cluster: true, EndsWith: Claims,
		Update: UpdateRules{Shared: "spec.claimRef", Limits: []Limit{
			fixedOnceSet("spec.nodeAffinity"),
			fixedOnceSet("spec.csi.controllerExpandSecretRef"),
			staysSet("spec.volumeAttributesClassName")}}},
	{Name: "PersistentVolumeClaim", Short: "pvc",
		Update: UpdateRules{Assigned: []string{"volumeName"}, Limits: []Limit{
			fixedOnceSet("spec.storageClassName"),
			staysAbove("spec.resources.requests.storage", "status.capacity.storage"),
			staysSet("spec.volumeAttributesClassName").while(hasAttributesClass)}},
		allocations: []allocatedField{{pool: VolumePool, field: field{3, "volumeName"}}}},
	{Name: "Pod", Short: "po", Remade: AlwaysRemade, podPath: []field{},
		Update: UpdateRules{Assigned: []string{"nodeName", "ephemeralContainers"}, Limits: []Limit{
			fixedOnceSet("spec.activeDeadlineSeconds"),
			fixedOnceSet("spec.nodeSelector"),
			fixedOnceSet("spec.affinity"),
			onlyGrows("spec.tolerations"),
			onlyShrinks("spec.schedulingGates")}}},
	{Name: "PodTemplate"},
	{Name: "ReplicationController", Short: "rc", Folder: "controllers", Remade: ComesAndGoes},
	{Name: "ResourceQuota", Short: "quota"},
	{Name: "Secret", OnlyData: true, EndsWith: ServiceAccounts,
		Update: UpdateRules{Limits: []Limit{fixedOnceSet("immutable")}}},
	{Name: "Service", Short: "svc", Folder: Services,
		Update: UpdateRules{
			Dependent: DependentStatus{"status.loadBalancer", isLoadBalancer},
			Limits: []Limit{
				fixedWhileSet("spec.clusterIP"),
				fixedWhileSet("spec.healthCheckNodePort"),
				fixed("spec.loadBalancerClass").while(staysLoadBalancer)}},
		allocations: []allocatedField{
			{pool: AddressPool, field: field{3, "clusterIP"}},
			{pool: AddressPool, field: field{18, "clusterIPs"}},
			{pool: NodePortPool, list: field{1, "ports"}, field: field{5, "nodePort"}},
			{pool: NodePortPool, field: field{12, "healthCheckNodePort"}}}},
	{Name: "ServiceAccount", Short: "sa"},

	{Group: admission, Name: "MutatingAdmissionPolicy", Cluster: true},
	{Group: admission, Name: "MutatingAdmissionPolicyBinding", Cluster: true},
	{Group: admission, Name: "MutatingWebhookConfiguration", Cluster: true, CallsWebhooks: true},
	{Group: admission, Name: "ValidatingAdmissionPolicy", Cluster: true},
	{Group: admission, Name: "ValidatingAdmissionPolicyBinding", Cluster: true},
	{Group: admission, Name: "ValidatingWebhookConfiguration", Cluster: true, CallsWebhooks: true},

	{Group: "apiextensions.k8s.io", Name: "CustomResourceDefinition", Short: "crd crds",
		Folder: Definitions, Cluster: true},
	{Group: "apiregistration.k8s.io", Name: "APIService", Folder: APIServices, Cluster: true},

	{Group: "apps", Name: "ControllerRevision", Remade: ComesAndGoes},
	{Group: "apps", Name: "DaemonSet", Short: "ds", podPath: []field{spec, {2, "template"}},
		Makes: Products{Folder: revisions},
		Update: UpdateRules{
			Counter: Counter{"deprecated.daemonset.template.generation", "spec.template"}}},
	{Group: "apps", Name: "Deployment", Short: "deploy", podPath: []field{spec, {3, "template"}},
		Makes:  Products{replicaSets, [2]string{"replicas", "updatedReplicas"}},
		Update: UpdateRules{Generation: CountsAnnotationsToo}},
	{Group: "apps", Name: "ReplicaSet", Short: "rs", Remade: ComesAndGoes},
	{Group: "apps", Name: "StatefulSet", Short: "sts", podPath: []field{spec, {3, "template"}},
		Makes: Products{revisions, [2]string{"currentRevision", "updateRevision"}}},

	{Group: "autoscaling", Name: "HorizontalPodAutoscaler", Short: "hpa"},

	{Group: "batch", Name: "CronJob", Short: "cj", Makes: Products{Folder: Jobs},
		podPath: []field{spec, {5, "jobTemplate"}, spec, {6, "template"}}},
	{Group: "batch", Name: "Job", Remade: ComesAndGoes, podPath: []field{spec, {6, "template"}},
		Update: UpdateRules{Limits: []Limit{fixed("spec.template").while(mayHaveStarted)}}},

	{Group: certificates, Name: "CertificateSigningRequest", Short: "csr", Cluster: true,
		Author: Kubernetes},
	{Group: certificates, Name: "ClusterTrustBundle", Cluster: true},
	{Group: certificates, Name: "PodCertificateRequest", Author: Kubernetes},

	{Group: coordination, Name: "Lease", Author: Heartbeats},
	{Group: coordination, Name: "LeaseCandidate", Author: Kubernetes},

	{Group: "discovery.k8s.io", Name: "EndpointSlice", Remade: AlwaysRemade},
	{Group: "events.k8s.io", Name: "Event", Short: "ev", Author: Heartbeats},

	{Group: flowControl, Name: "FlowSchema", Cluster: true},
	{Group: flowControl, Name: "PriorityLevelConfiguration", Cluster: true},

	{Group: networking, Name: "Ingress", Short: "ing", Folder: "ingress"},
	{Group: networking, Name: "IngressClass", Cluster: true},
	{Group: networking, Name: "IPAddress", Short: "ip", Cluster: true, Author: Kubernetes},
	{Group: networking, Name: "NetworkPolicy", Short: "netpol"},
	{Group: networking, Name: "ServiceCIDR", Cluster: true,
		Update: UpdateRules{Limits: []Limit{onlyGrows("spec.cidrs")}}},

	{Group: "node.k8s.io", Name: "RuntimeClass", Cluster: true},

	{Group: "policy", Name: "PodDisruptionBudget", Short: "pdb"},
	{Group: "policy", Name: "PodSecurityPolicy", Short: "psp", Folder: "podsecuritypolicy",
		Cluster: true},

	{Group: rbac, Name: "ClusterRole", Cluster: true},
	{Group: rbac, Name: "ClusterRoleBinding", Cluster: true, GrantsAccess: true},
	{Group: rbac, Name: "Role"},
	{Group: rbac, Name: "RoleBinding", GrantsAccess: true},

	{Group: resources, Name: "DeviceClass", Cluster: true},
	{Group: resources, Name: "ResourceClaim", Remade: ComesAndGoes},
	{Group: resources, Name: "ResourceClaimTemplate"},
	{Group: resources, Name: "ResourceSlice", Cluster: true, Author: Kubernetes},

	{Group: "scheduling.k8s.io", Name: "PriorityClass", Short: "pc", Cluster: true,
		Update: UpdateRules{Generation: CountsNothing}},

	{Group: storage, Name: "CSIDriver", Cluster: true},
	{Group: storage, Name: "CSINode", Cluster: true, Author: Kubernetes},
	{Group: storage, Name: "CSIStorageCapacity", Author: Kubernetes},
	{Group: storage, Name: "StorageClass", Short: "sc", Cluster: true},
	{Group: storage, Name: "VolumeAttachment", Cluster: true, Author: Kubernetes},
	{Group: storage, Name: "VolumeAttributesClass", Short: "vac", Cluster: true},

	// The API servers keep these for themselves.
	{Folder: allocationMaps, Author: Kubernetes},
	{Folder: "storageversions", Author: Kubernetes},
	{Folder: "masterleases", Author: Heartbeats},
	{Folder: "peerserverleases", Author: Heartbeats},

	{Group: "apps.openshift.io", Name: "DeploymentConfig", Short: "dc"},
	{Group: "build.openshift.io", Name: "Build"},
	{Group: "build.openshift.io", Name: "BuildConfig", Short: "bc"},
	{Group: "image.openshift.io", Name: "Image", Cluster: true},
	{Group: "image.openshift.io", Name: "ImageStream", Short: "is"},
	{Group: "route.openshift.io", Name: "Route"},
	{Group: "template.openshift.io", Name: "Template"},
	{Group: "template.openshift.io", Name: "TemplateInstance"},
	{Group: "user.openshift.io", Name: "Group", Cluster: true},
	{Group: "user.openshift.io", Name: "Identity", Folder: "useridentities", Cluster: true},
	{Group: "user.openshift.io", Name: "User", Cluster: true},
}
