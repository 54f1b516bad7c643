# The cases of TestTheAPIServerJudgesEachReset. NAME stands for a new name.
#
#   object   is the manifest of a person, without its name and namespace
#   settled  is a text that the object has when the API server has written its status
#   before   has the writes of controllers before the mistake, and later those after it
#   mistake  is a merge patch
#   refused  is the field that the API server does not let go back

- object: {apiVersion: v1, kind: ConfigMap, data: {a: good, b: kept}}
  mistake: {data: {a: bad, b: null, c: new}}
- name: ConfigMap made immutable
  object: {apiVersion: v1, kind: ConfigMap, data: {a: good}}
  mistake: {data: {a: bad}, immutable: true}
  refused: immutable
- name: a finalizer of the manifest is removed
  object: {apiVersion: v1, kind: ConfigMap, metadata: {finalizers: [example.com/own]}, data: {a: good}}
  mistake: {metadata: {finalizers: null}, data: {a: bad}}
- name: a finalizer is added to the manifest
  object: {apiVersion: v1, kind: ConfigMap, metadata: {finalizers: [example.com/own]}, data: {a: good}}
  mistake: {metadata: {finalizers: [example.com/own, example.com/typo]}, data: {a: bad}}
- object: {apiVersion: v1, kind: Secret, data: {a: Z29vZA==}}
  mistake: {data: {a: YmFk}}
- name: Secret made immutable
  object: {apiVersion: v1, kind: Secret, data: {a: Z29vZA==}}
  mistake: {immutable: true}
  refused: immutable
- object: {apiVersion: v1, kind: Endpoints, subsets: [{addresses: [{ip: 192.0.2.1}]}]}
  mistake: {subsets: [{addresses: [{ip: 192.0.2.2}]}]}
- object: {apiVersion: v1, kind: LimitRange, spec: {limits: [{type: Pod, max: {cpu: "1"}}]}}
  mistake: {spec: {limits: [{type: Pod, max: {cpu: 1m}}]}}
- object: {apiVersion: v1, kind: Namespace, metadata: {labels: {team: a}}}
  mistake: {metadata: {labels: {team: b, other: c}}}
- object: {apiVersion: v1, kind: ResourceQuota, spec: {hard: {pods: "9"}}}
  mistake: {spec: {hard: {pods: "0"}}}
  later: [{subresource: status, patch: {status: {used: {pods: "3"}}}}]
- object: {apiVersion: v1, kind: ServiceAccount, imagePullSecrets: [{name: good}]}
  mistake: {imagePullSecrets: [{name: bad}], automountServiceAccountToken: false}

- object: {apiVersion: v1, kind: Node, metadata: {labels: {disk: ssd, rack: a}}, spec: {taints: [{key: gpu, effect: NoSchedule}]}}
  mistake: {metadata: {labels: {disk: null}}, spec: {unschedulable: true, taints: null}}
  later:
  - patch: {spec: {podCIDR: 10.244.1.0/24, podCIDRs: [10.244.1.0/24], providerID: cloud}}
  - {manager: kubelet, subresource: status, patch: {metadata: {labels: {zone: b}}, status: {capacity: {pods: "9"}}}}

- object:
    apiVersion: v1
    kind: PersistentVolume
    spec: &volume {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: d, volumeHandle: h}}
  mistake: {spec: {persistentVolumeReclaimPolicy: Delete}}
  later:
  - patch: {spec: {claimRef: {namespace: a, name: b, uid: c}}}
  - {subresource: status, patch: {status: {phase: Bound}}}
- name: PersistentVolume tied to a node
  object: {apiVersion: v1, kind: PersistentVolume, spec: *volume}
  mistake: {spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}}}}
  refused: spec.nodeAffinity
- name: PersistentVolume with a Secret for its expansion
  object: {apiVersion: v1, kind: PersistentVolume, spec: *volume}
  mistake: {spec: {csi: {controllerExpandSecretRef: {namespace: a, name: b}}}}
  refused: spec.csi.controllerExpandSecretRef
- name: PersistentVolume with attributes
  object: {apiVersion: v1, kind: PersistentVolume, spec: *volume}
  mistake: {spec: {volumeAttributesClassName: fast}}
  refused: spec.volumeAttributesClassName

- object:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {labels: {a: good}}
    spec: &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  mistake: {metadata: {labels: {a: bad}}}
  later:
  - patch:
      metadata: {annotations: {pv.kubernetes.io/bind-completed: "yes"}}
      spec: {volumeName: NAME, storageClassName: standard}
  - &bound {subresource: status, patch: {status: {phase: Bound, capacity: {storage: 1Gi}}}}
- name: PersistentVolumeClaim expanded
  object: {apiVersion: v1, kind: PersistentVolumeClaim, spec: *claim}
  before: [*bound]
  mistake: {spec: {resources: {requests: {storage: 1Ti}}}}
  refused: spec.resources.requests.storage
- name: PersistentVolumeClaim whose expansion has not begun
  object:
    apiVersion: v1
    kind: PersistentVolumeClaim
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1100M}}}
  before: [*bound]
  mistake: {spec: {resources: {requests: {storage: 1Ti}}}}
- name: PersistentVolumeClaim with a class
  object: {apiVersion: v1, kind: PersistentVolumeClaim, spec: *claim}
  mistake: {spec: {storageClassName: slow}}
  refused: spec.storageClassName
- name: PersistentVolumeClaim with attributes
  object: {apiVersion: v1, kind: PersistentVolumeClaim, spec: *claim}
  before: [*bound]
  mistake: {spec: {volumeAttributesClassName: fast}}
- name: PersistentVolumeClaim with attributes in use
  object: {apiVersion: v1, kind: PersistentVolumeClaim, spec: *claim}
  before: [*bound, {subresource: status, patch: {status: {currentVolumeAttributesClassName: fast}}}]
  mistake: {spec: {volumeAttributesClassName: fast}}
  refused: spec.volumeAttributesClassName

- object:
    apiVersion: v1
    kind: Pod
    spec: &pod {schedulerName: none, containers: [{name: c, image: good}]}
  mistake: {spec: &badImage {containers: [{name: c, image: bad}]}}
  later:
  - {manager: kubectl-debug, subresource: ephemeralcontainers, patch: {spec: {ephemeralContainers: [{name: d, image: d}]}}}
  - {manager: kubelet, subresource: status, patch: {status: {phase: Running}}}
- name: Pod with a deadline
  object: {apiVersion: v1, kind: Pod, spec: *pod}
  mistake: {spec: {activeDeadlineSeconds: 9}}
  refused: spec.activeDeadlineSeconds
- name: Pod with a toleration
  object: {apiVersion: v1, kind: Pod, spec: *pod}
  mistake: {spec: {tolerations: [{operator: Exists}]}}
  refused: spec.tolerations
- name: Pod without its gate
  object:
    apiVersion: v1
    kind: Pod
    spec: &gated {<<: *pod, schedulingGates: [{name: a}]}
  mistake: {spec: {schedulingGates: null}}
  refused: spec.schedulingGates
- name: Pod with a selector
  object: {apiVersion: v1, kind: Pod, spec: *gated}
  mistake: {spec: {nodeSelector: {a: b}}}
  refused: spec.nodeSelector
- name: Pod with an affinity
  object: {apiVersion: v1, kind: Pod, spec: *gated}
  mistake:
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]
  refused: spec.affinity

- name: Service made public
  object:
    apiVersion: v1
    kind: Service
    spec: &service {type: ClusterIP, selector: {a: good}, ports: [{port: 80}]}
  mistake: {spec: {type: LoadBalancer}}
  later:
  - &public {subresource: status, patch: {status: {loadBalancer: {ingress: [{ip: 192.0.2.7}]}}}}
- name: Service that stays public
  object:
    apiVersion: v1
    kind: Service
    spec: &balanced {<<: *service, type: LoadBalancer}
  mistake: {spec: {selector: {a: bad}}}
  later: [*public]
- name: Service made private
  object:
    apiVersion: v1
    kind: Service
    spec: {<<: *balanced, allocateLoadBalancerNodePorts: false}
  before: [*public, {patch: {metadata: {finalizers: [service.kubernetes.io/load-balancer-cleanup]}}}]
  mistake: {spec: {type: ClusterIP, allocateLoadBalancerNodePorts: null}}
  later: [{patch: {metadata: {finalizers: null}}}]
- name: Service with a node port
  object: {apiVersion: v1, kind: Service, spec: *service}
  mistake: {spec: {type: NodePort, externalTrafficPolicy: Local}}
- name: Service that was a name
  object: {apiVersion: v1, kind: Service, spec: {type: ExternalName, externalName: db.invalid, ports: [{port: 80}]}}
  mistake: {spec: {type: ClusterIP, externalName: null}}

- object:
    apiVersion: v1
    kind: PodTemplate
    template: &template {metadata: {labels: {a: b}}, spec: *pod}
  mistake: {template: {spec: *badImage}}
- object: {apiVersion: v1, kind: ReplicationController, spec: {template: *template}}
  mistake: &badTemplate {spec: {template: {spec: *badImage}}}
- object:
    apiVersion: apps/v1
    kind: Deployment
    spec: &workload {selector: {matchLabels: {a: b}}, template: *template}
  before:
  - {subresource: status, patch: {metadata: {annotations: {deployment.kubernetes.io/revision: "1"}}}}
  mistake: *badTemplate
  later:
  - subresource: status
    patch: {metadata: {annotations: {deployment.kubernetes.io/revision: "2"}}, status: {replicas: 1}}
  - {subresource: scale, patch: {spec: {replicas: 7}}}
- name: Deployment with a label
  object: {apiVersion: apps/v1, kind: Deployment, spec: *workload}
  mistake: {metadata: {labels: {a: bad}}}
  later: [{subresource: scale, patch: {spec: {replicas: 7}}}]
- name: Deployment scaled by a person
  object: {apiVersion: apps/v1, kind: Deployment, spec: {<<: *workload, replicas: 3}}
  mistake: {spec: {replicas: 0}}
- object: {apiVersion: apps/v1, kind: DaemonSet, spec: *workload}
  mistake: *badTemplate
- name: DaemonSet with the same template
  object: {apiVersion: apps/v1, kind: DaemonSet, spec: *workload}
  mistake: {spec: {minReadySeconds: 9}}
- object: {apiVersion: apps/v1, kind: ReplicaSet, spec: *workload}
  mistake: *badTemplate
  later:
  - patch: {metadata: {ownerReferences: [{apiVersion: v1, kind: Namespace, name: default, uid: OWNER}]}}
- object: {apiVersion: apps/v1, kind: StatefulSet, spec: *workload}
  mistake: *badTemplate
  later: [{subresource: status, patch: {status: {replicas: 1, updateRevision: bad}}}]
- object: {apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {}}
  mistake: {revision: 2}
- object:
    apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    spec: {maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}
  mistake: {spec: {maxReplicas: 50}}
  later: [{subresource: status, patch: {status: {desiredReplicas: 9}}}]

- object:
    apiVersion: batch/v1
    kind: Job
    spec: &job {parallelism: 1, suspend: true, template: {spec: {<<: *pod, restartPolicy: Never}}}
  mistake: {spec: {parallelism: 9, template: {spec: {nodeSelector: {a: b}}}}}
- name: Job that has started on other nodes
  object: {apiVersion: batch/v1, kind: Job, spec: *job}
  mistake: {spec: {suspend: false, template: {spec: {nodeSelector: {a: b}}}}}
  refused: spec.template
- object: {apiVersion: batch/v1, kind: CronJob, spec: {schedule: 0 0 * * *, jobTemplate: {spec: *job}}}
  mistake: {spec: {schedule: "* * * * *"}}
  later: [{subresource: status, patch: {status: {lastScheduleTime: "2030-01-01T00:00:00Z"}}}]

- object: {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [{addresses: [192.0.2.1]}]}
  mistake: {endpoints: [{addresses: [192.0.2.2]}]}
- object: {apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: good.invalid}]}}
  mistake: {spec: {rules: [{host: bad.invalid}]}}
  later: [*public]
- object: {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: example.com/a}}
  mistake: {spec: {parameters: {kind: A, name: a}}}
- object: {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {podSelector: {matchLabels: {a: good}}}}
  mistake: {spec: {podSelector: {matchLabels: {a: bad}}}}
- object: {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, spec: {cidrs: [10.0.0.0/24]}}
  mistake: {spec: {cidrs: [10.0.0.0/24, "fd00::/120"]}}
  refused: spec.cidrs
- object: {apiVersion: node.k8s.io/v1, kind: RuntimeClass, handler: a}
  mistake: {overhead: {podFixed: {cpu: "1"}}}
- object: {apiVersion: policy/v1, kind: PodDisruptionBudget, spec: {minAvailable: 1}}
  mistake: {spec: {minAvailable: 9}}
- object: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 1, description: good}
  mistake: {description: bad}

- object:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    rules: &rules [{apiGroups: [""], resources: [pods], verbs: [get]}]
  mistake: &allVerbs {rules: [{apiGroups: [""], resources: [pods], verbs: ["*"]}]}
- object: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, rules: *rules}
  mistake: *allVerbs
- name: ClusterRole that is aggregated
  object:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: good}}]}
  mistake: {aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: bad}}]}}
  later: [{manager: clusterrole-aggregation-controller, patch: *allVerbs}]
- object:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    roleRef: &role {kind: ClusterRole, name: view}
    subjects: [{kind: User, name: good}]
  mistake: &badUser {subjects: [{kind: User, name: bad}]}
- object: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, roleRef: *role, subjects: [{kind: User, name: good}]}
  mistake: *badUser

- object: {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/a}
  mistake: {allowVolumeExpansion: true}
- object: {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {podInfoOnMount: false}}
  mistake: {spec: {podInfoOnMount: true}}
- object: {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, driverName: a, parameters: {a: b}}
  mistake: &badLabel {metadata: {labels: {a: bad}}}
- object: {apiVersion: resource.k8s.io/v1, kind: DeviceClass, spec: {selectors: [{cel: {expression: "true"}}]}}
  mistake: {spec: {selectors: [{cel: {expression: "false"}}]}}
- object:
    apiVersion: resource.k8s.io/v1
    kind: ResourceClaim
    spec: &devices {devices: {requests: [{name: a, exactly: {deviceClassName: a}}]}}
  mistake: *badLabel
- object: {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, spec: {spec: *devices}}
  mistake: *badLabel

# Without rules, the API server never calls these webhooks.
- object:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    webhooks:
    - &hook
      name: a.example.invalid
      admissionReviewVersions: [v1]
      sideEffects: None
      failurePolicy: Ignore
      timeoutSeconds: 5
      clientConfig: {service: {namespace: a, name: a}}
  mistake: &slowHook {webhooks: [{<<: *hook, timeoutSeconds: 30}]}
- object: {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, webhooks: [*hook]}
  mistake: *slowHook
- object:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    spec:
      matchConstraints: {resourceRules: [{apiGroups: [a], apiVersions: [a], operations: [CREATE], resources: [a]}]}
      validations: [{expression: "true"}]
  mistake: {spec: {validations: [{expression: "false"}]}}
- object:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    spec: {policyName: none, validationActions: [Warn]}
  mistake: {spec: {validationActions: [Deny]}}
- object: {apiVersion: flowcontrol.apiserver.k8s.io/v1, kind: FlowSchema, spec: {priorityLevelConfiguration: {name: catch-all}}}
  settled: Dangling
  mistake: {spec: {distinguisherMethod: {type: ByUser}}}
- object:
    apiVersion: flowcontrol.apiserver.k8s.io/v1
    kind: PriorityLevelConfiguration
    spec: {type: Limited, limited: {nominalConcurrencyShares: 1, limitResponse: {type: Reject}}}
  mistake: {spec: {limited: {nominalConcurrencyShares: 2}}}
- object:
    apiVersion: apiregistration.k8s.io/v1
    kind: APIService
    metadata: {name: v1.NAME.example.com}
    spec: {group: NAME.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1}
  settled: Available
  mistake: {spec: {versionPriority: 2}}
- object:
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: things.NAME.example.com}
    spec:
      group: NAME.example.com
      scope: Cluster
      names: {plural: things, kind: Thing}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
  settled: InitialNamesAccepted
  mistake:
    spec:
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, description: bad}}}]

- name: a custom resource
  object: {apiVersion: example.com/v1, kind: Pool, spec: {size: 1}}
  before:
  - {manager: operator, subresource: status, patch: {status: {primary: first}}}
  - {manager: operator, patch: {metadata: {annotations: {example.com/handled: "1"}}}}
  mistake: {spec: {size: 100, other: true}}
  later:
  - {manager: operator, subresource: status, patch: {status: {primary: second}}}
  - {manager: operator, patch: {metadata: {annotations: {example.com/handled: "100"}}, spec: {zone: chosen}}}
- name: a custom resource with a label
  object: {apiVersion: example.com/v1, kind: Pool, spec: {size: 1}}
  mistake: *badLabel
