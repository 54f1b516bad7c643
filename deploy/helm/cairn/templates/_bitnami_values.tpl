{{/*
The values that a move from Bitnami's chart understands. A name covers all values below it, unless
they have rows of their own.
*/}}
{{- define "cairn.knownValues" -}}
# This chart renders templates in these, as Bitnami's does.
rendered: [affinity, auth.client.existingSecret, auth.peer.existingSecret, auth.rbac.existingSecret,
  auth.token.privateKey.existingSecret, disasterRecovery.pvc.existingClaim, extraDeploy, extraEnvVars,
  extraEnvVarsCM, extraEnvVarsSecret, extraVolumeMounts, extraVolumes, initContainers, lifecycleHooks,
  metrics.podAnnotations, networkPolicy.extraIngress, podAnnotations, sidecars, topologySpreadConstraints]

# It takes these as they are.
literal: [archive, args, auth.clusterSecret, auth.rbac.create, auth.rbac.existingSecretPasswordKey,
  auth.client.caFilename, auth.client.certFilename, auth.client.certKeyFilename,
  auth.client.enableAuthentication, auth.client.secureTransport, auth.client.useAutoTLS,
  auth.peer.caFilename, auth.peer.certFilename, auth.peer.certKeyFilename,
  auth.peer.enableAuthentication, auth.peer.secureTransport, auth.peer.useAutoTLS,
  auth.rbac.rootPassword, auth.token.privateKey.filename, auth.token.signMethod, auth.token.ttl,
  auth.token.type, autoCompactionMode, autoCompactionRetention, autopilot, clusterDomain, command,
  commonAnnotations, commonLabels, containerPorts, containerSecurityContext, customLivenessProbe,
  customReadinessProbe, customStartupProbe, disasterRecovery.enabled,
  disasterRecovery.cronjob.historyLimit, disasterRecovery.cronjob.nodeSelector,
  disasterRecovery.cronjob.podAnnotations, disasterRecovery.cronjob.podLabels,
  disasterRecovery.cronjob.resources, disasterRecovery.cronjob.schedule,
  disasterRecovery.cronjob.snapshotHistoryLimit, disasterRecovery.cronjob.snapshotsDir,
  disasterRecovery.cronjob.tolerations, disasterRecovery.pvc.size, disasterRecovery.pvc.subPath,
  extraHostNames, foundUntil, fullnameOverride, global.imagePullSecrets, global.imageRegistry,
  hostAliases, image.digest, image.pullPolicy, image.pullSecrets, image.registry, image.repository,
  image.tag, initialClusterState, initialClusterToken, jobResources, livenessProbe, logLevel, maxProcs,
  metrics.enabled, metrics.podMonitor.additionalLabels, metrics.podMonitor.enabled,
  metrics.podMonitor.interval, metrics.podMonitor.namespace, metrics.podMonitor.relabelings,
  metrics.podMonitor.scrapeTimeout, metrics.prometheusRule, nameOverride, networkPolicy.allowExternal,
  networkPolicy.enabled, nodeSelector, pdb, persistentVolumeClaimRetentionPolicy, podAntiAffinityPreset,
  podLabels, podManagementPolicy, podSecurityContext, priorityClassName, readinessProbe, recoverFrom,
  remainingMembers, replicaCount, resources, runtimeClassName, schedulerName, service.annotations,
  service.clusterIP, service.externalTrafficPolicy, service.headless.annotations,
  service.loadBalancerClass, service.loadBalancerIP, service.loadBalancerSourceRanges,
  service.nodePorts.client, service.ports, service.sessionAffinity, service.type,
  serviceAccount.annotations, serviceAccount.automountServiceAccountToken, serviceAccount.create,
  serviceAccount.name, startFromArchive, startFromSnapshot, startupProbe, terminationGracePeriodSeconds,
  tolerations, updateStrategy]

# It finds the effect of these in the running release.
inherited: [auth.rbac.enabled, auth.token.enabled, disasterRecovery.pvc.accessModes,
  disasterRecovery.pvc.storageClassName, extraVolumeClaimTemplates, global.defaultStorageClass,
  global.storageClass, persistence, resourcesPreset]

# These concern only Bitnami's scripts and images, or the details of a part that has to be off.
needless: [auth.rbac.allowNoneAuthentication, defrag.cronjob, diagnosticMode.args, diagnosticMode.command,
  global.security, kubeVersion, metrics.useSeparateEndpoint, nodeAffinityPreset.key,
  nodeAffinityPreset.values, preUpgradeJob, removeMemberOnContainerTermination, service.peerPort,
  service.port, usePasswordFiles, volumePermissions.image, volumePermissions.resources,
  volumePermissions.resourcesPreset]

# It lacks the other values of the charts 8 to 12. These are empty or false by default.
lacking: [automountServiceAccountToken, configuration, defrag, diagnosticMode, disasterRecovery.cronjob,
  existingConfigmap, image.debug, metrics.podMonitor, namespaceOverride, networkPolicy, nodeAffinityPreset,
  podAffinityPreset, service.clientPortNameOverride, service.externalIPs, service.extraPorts,
  service.metricsPortNameOverride, service.nodePorts, service.peerPortNameOverride,
  service.sessionAffinityConfig, serviceAccount.labels, shareProcessNamespace, volumePermissions.enabled]

# And these have other defaults, which depend on the version.
defaults:
  disasterRecovery.cronjob.resourcesPreset: [nano, none]
  global.compatibility.openshift.adaptSecurityContext: [auto, disabled]
  metrics.podMonitor.scheme: [http]
  namespaceOverride: ["", {{ quote .Release.Namespace }}]
  networkPolicy.allowExternalEgress: ["true"]
  service.enabled: ["true"]
  {{- range $name, $default := dict "enabled" true "fsGroup" 1001 "fsGroupChangePolicy" "Always" }}
  disasterRecovery.cronjob.podSecurityContext.{{ $name }}: [{{ quote $default }}]
  {{- end }}
  {{- range $name, $default := dict "enabled" true "runAsUser" 1001 "runAsGroup" 1001 "runAsNonRoot" true "readOnlyRootFilesystem" true "capabilities.drop" "[ALL]" "seccompProfile.type" "RuntimeDefault" }}
  disasterRecovery.cronjob.containerSecurityContext.{{ $name }}: [{{ quote $default }}]
  {{- end }}
{{- end -}}

{{/*
One line for each value that would lose its effect. Call it with a dict of known, values, prefix and
strict. Without strict, a name that neither chart has passes: a parent chart keeps own values there.
*/}}
{{- define "cairn.lostValues" -}}
{{- range $name, $value := .values -}}
{{- $path := print $.prefix $name -}}
{{- $strict := or $.strict (has $path $.known.lacking) -}}
{{- $defaults := get $.known.defaults $path -}}

{{- if or (kindIs "invalid" $value) (has $path $.known.inherited) (has $path $.known.needless) -}}
{{- else if or (has $path $.known.rendered) (has $path $.known.literal) -}}
{{- /* Prometheus and Vault have templates, too. Only Helm's have these words, or quote a template. */ -}}
{{- $isTemplate := toJson $value | regexMatch `\{\{[^}]*(\.(Release|Values|Chart)|include |template |\{\{)` -}}
{{- if and (kindIs "string" $value) (contains "\n" (toString $value)) (ne $path "auth.rbac.rootPassword") }}
- Write {{ $path }} as YAML, and not as a text.
{{- else if and $isTemplate (has $path $.known.literal) }}
- Write {{ $path }} without Helm's templates: this chart does not render them there.
{{- end -}}
{{- else if kindIs "map" $value -}}
{{- include "cairn.lostValues" (dict "known" $.known "values" $value "prefix" (print $path ".") "strict" $strict) -}}
{{- else if or (and $defaults (not (has (toString $value) ($defaults | default list)))) (and (not $defaults) $strict $value) }}
- Replace {{ $path }}: this chart would ignore it. Then remove it from the values.
{{- end -}}
{{- end -}}
{{- end -}}
