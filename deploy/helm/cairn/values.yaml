# The names and the meaning of these values are those of Bitnami's chart of etcd, so your values file
# works here, too. docs/guide/helm.md lists the differences.

global:
  imageRegistry: ""
  imagePullSecrets: []
  defaultStorageClass: ""

nameOverride: ""
fullnameOverride: ""
# The end of all names in the DNS of the Kubernetes cluster.
clusterDomain: cluster.local
# Names under which browsers open the console without TLS, such as that of an ingress. If there are
# any, programs must use one of them or a name of the services.
extraHostNames: []
# For all objects.
commonLabels: {}
commonAnnotations: {}
# More objects to install. Each one may be a text with templates.
extraDeploy: []

image:
  registry: ""
  repository: cairn
  # If not set: the version of the chart.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of members. Use 1, 3 or 5. To change it later, see docs/guide/helm.md.
replicaCount: 1
# Members join, and come back from a lost volume, by themselves. "auto" turns it on for a cluster that
# "helm install" begins. Otherwise, true needs auth.clusterSecret or peer certificates. Only cairn has this.
autopilot: auto
# Confirms a replicaCount that is lower by half or more; with "helm template", each lower one. Without
# autopilot, remove the members first.
remainingMembers: 0
# "existing" if new members join a running cluster. With autopilot, it forbids empty members to bootstrap one.
initialClusterState: new
initialClusterToken: etcd-cluster-k8s
# With autopilot, empty members bootstrap no cluster after this time, such as "2030-12-17T09:41:00Z".
# If not set: one hour after "helm install", and never with "helm template" or without persistence.
# Only cairn has this.
foundUntil: ""
# After most volumes are lost: the pod that still has its data, such as my-cairn-0. The upgrade that sets
# it removes all other members, and writes that this pod lacks are lost. Only cairn has this.
recoverFrom: ""

auth:
  rbac:
    # The members create the user root and turn authentication on, before they serve a client.
    create: true
    # If not set: a random password, which upgrades and reinstallations keep.
    rootPassword: ""
    # A secret with the password, instead of rootPassword.
    existingSecret: ""
    existingSecretPasswordKey: etcd-root-password
  token:
    # "simple", or "jwt" with a private key. If existingSecret is not set, the chart makes the key.
    # If not set: "simple", or what the pods of Bitnami's chart had before the move.
    type: ""
    privateKey:
      existingSecret: ""
      filename: jwt-token.pem
    signMethod: RS256
    ttl: 10m
  # TLS for clients.
  client:
    secureTransport: false
    # Each member makes its own certificate. Clients cannot check it.
    useAutoTLS: false
    # A secret with certificate and key, and with the CA for enableAuthentication.
    existingSecret: ""
    # Clients need a certificate, too.
    enableAuthentication: false
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ca.crt
  # TLS between members.
  peer:
    secureTransport: false
    useAutoTLS: false
    existingSecret: ""
    enableAuthentication: false
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ca.crt
  # A secret that all members share. It closes the peer port to everybody else, also without
  # certificates. Only cairn has this.
  clusterSecret:
    existingSecret: ""
    key: cluster-secret

# Deletes old revisions: "periodic" with a time such as 8h, or "revision" with a number.
autoCompactionMode: ""
autoCompactionRetention: ""
logLevel: info
maxProcs: ""
# Options of the server, as variables: ETCD_QUOTA_BACKEND_BYTES, for example. Each container gets them.
extraEnvVars: []
extraEnvVarsCM: ""
extraEnvVarsSecret: ""
command: []
args: []

podManagementPolicy: Parallel
updateStrategy:
  type: RollingUpdate
containerPorts:
  client: 2379
  peer: 2380
  # Health and metrics, without TLS. The probes use it, too.
  metrics: 9090
podSecurityContext:
  enabled: true
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
containerSecurityContext:
  enabled: true
  runAsUser: 1001
  runAsGroup: 1001
  runAsNonRoot: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
  seccompProfile:
    type: RuntimeDefault
# For the members, and for the container that restores.
resources: {}
# For the jobs. If not set: small amounts of each kind that the members have. Only cairn has this.
jobResources: {}

# A member that takes over the data of an etcd needs time at its first start. It gets two hours, because
# an interrupted take-over begins anew.
startupProbe:
  enabled: true
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 1440
livenessProbe:
  enabled: true
  periodSeconds: 15
  timeoutSeconds: 5
  failureThreshold: 5
readinessProbe:
  enabled: true
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 3
customStartupProbe: {}
customLivenessProbe: {}
customReadinessProbe: {}
# Without a preStop of your own, a pod serves for 5 more seconds, until the service has dropped it.
# That needs Kubernetes 1.30.
lifecycleHooks: {}

initContainers: []
sidecars: []
extraVolumes: []
# /tmp is the folder tmp of the data volume, unless you mount something else there. Each container
# gets these mounts, but a job gets none that needs a member's node: a claim for one node, or a hostPath
# that must exist.
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
# Members on different machines: "soft" if possible, "hard" always, "" to ignore it.
podAntiAffinityPreset: soft
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
schedulerName: ""
runtimeClassName: ""
hostAliases: []
terminationGracePeriodSeconds: 30

# For clusters of three members or more.
pdb:
  create: true
  minAvailable: ""
  # If both are not set: one member.
  maxUnavailable: ""

service:
  type: ClusterIP
  clusterIP: ""
  ports:
    client: 2379
    peer: 2380
    metrics: 9090
  nodePorts:
    client: ""
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: Cluster
  sessionAffinity: None
  annotations: {}
  headless:
    annotations: {}

persistence:
  # Without it, a member loses its data with its pod.
  enabled: true
  storageClass: ""
  accessModes: [ReadWriteOnce]
  size: 8Gi
  annotations: {}
  labels: {}
  selector: {}
persistentVolumeClaimRetentionPolicy:
  enabled: false
  whenScaled: Retain
  whenDeleted: Retain

networkPolicy:
  enabled: true
  # false: only pods with the label FULLNAME-client=true reach the client port.
  allowExternal: true
  extraIngress: []

metrics:
  # Annotations for a Prometheus that looks for them.
  enabled: false
  podAnnotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "{{ .Values.containerPorts.metrics }}"
  # Objects of the Prometheus operator.
  podMonitor:
    enabled: false
    namespace: ""
    interval: 30s
    scrapeTimeout: 10s
    additionalLabels: {}
    relabelings: []
  prometheusRule:
    enabled: false
    namespace: ""
    additionalLabels: {}
    # If not set: the alerts of deploy/monitoring/alerts.yaml.
    rules: []

# Regular backups with "cairn backup".
disasterRecovery:
  enabled: false
  cronjob:
    schedule: "*/30 * * * *"
    historyLimit: 1
    # The number of backups to keep.
    snapshotHistoryLimit: 1
    snapshotsDir: /snapshots
    resources: {}
    nodeSelector: {}
    tolerations: []
    podAnnotations: {}
    podLabels: {}
  pvc:
    existingClaim: ""
    size: 2Gi
    storageClassName: ""
    accessModes: [ReadWriteOnce]
    subPath: ""

# Begins the cluster with a backup.
startFromSnapshot:
  enabled: false
  # All pods mount it. On several nodes, it needs the access mode ReadOnlyMany or ReadWriteMany.
  existingClaim: ""
  snapshotFilename: ""

# Copies each write to an archive, from which you can restore any second. Only cairn has this.
archive:
  # s3://BUCKET/PREFIX, or /archive with existingClaim.
  url: ""
  keep: 7d
  every: 1s
  encrypt: true
  # A secret with the file of "cairn archive key". Keep a copy outside of Kubernetes.
  # Also without url, it encrypts the backups of disasterRecovery, and opens that of startFromSnapshot.
  existingSecret: ""
  keyFilename: archive.key
  # A secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION or AWS_ENDPOINT_URL. For a
  # role, use serviceAccount.annotations.
  credentialsSecret: ""
  # All pods mount it at /archive. On several nodes, it needs the access mode ReadWriteMany.
  existingClaim: ""

# Begins the cluster with an archive. Key, credentials and claim are those above.
startFromArchive:
  # It may end with a timeline.
  url: ""
  # As --at and --bump-revision of "cairn restore". Several members need both.
  # While the old cluster runs, give a time or entry:N: latest and its last rev:N still move.
  at: ""
  bumpRevision: ""
  # A standby: the members start after "cairn archive promote".
  follow: false
  # As --standby-listen (such as ":2381") and --finish of a standby.
  standbyListen: ""
  finish: false

serviceAccount:
  create: true
  name: ""
  automountServiceAccountToken: false
  annotations: {}
