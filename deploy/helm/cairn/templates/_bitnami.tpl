{{/*
What the chart has to know of a StatefulSet that Bitnami's chart has made, as JSON. It is empty for
any other one. "moving" is set in the upgrade that replaces that chart. Later upgrades know the
StatefulSet by its annotation, and keep what they cannot take from the values.
*/}}
{{- define "cairn.inherited" -}}
{{- /* Each label asks for it, so the result is kept. */ -}}
{{- if not (hasKey . "cairnInherited") -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.fullname" .) | default dict -}}
{{- $moving := include "cairn.runsBitnami" $set -}}
{{- $found := dict -}}
{{- if or $moving (dig "metadata" "annotations" "cairn/moved-from" "" $set) -}}
{{- $found = dict "moving" $moving "spec" $set.spec "env" dict -}}
{{- range $set.spec.template.spec.containers -}}
{{- if eq .name "etcd" -}}
{{- $_ := set $found "container" . -}}
{{- range .env }}{{ $_ := set $found.env .name (.value | default "-") }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $_ := set . "cairnInherited" (toJson $found) -}}
{{- end -}}
{{- .cairnInherited -}}
{{- end -}}

{{- define "cairn.runsBitnami" -}}
{{- $containers := dig "spec" "template" "spec" "containers" list . | toJson -}}
{{- if and (contains "\"ETCD_ON_K8S\"" $containers) (contains "\"BITNAMI_DEBUG\"" $containers) }}yes{{ end -}}
{{- end -}}

{{/* Bitnami's chart has presets. Without their amounts, a ResourceQuota would refuse the new pods. */}}
{{- define "cairn.resources" -}}
{{- $old := include "cairn.inherited" . | fromJson | dig "container" "resources" dict -}}
{{- .Values.resources | default (ternary (dict) $old (eq (toString .Values.resourcesPreset) "none")) | toYaml -}}
{{- end -}}

{{/* Not empty if the members sign tokens. Old and new pods must accept each other's tokens. */}}
{{- define "cairn.usesJWT" -}}
{{- $type := .Values.auth.token.type | default "" -}}
{{- $old := include "cairn.inherited" . | fromJson | dig "env" "ETCD_AUTH_TOKEN" "" -}}
{{- if or (and .Values.auth.rbac.create (eq $type "jwt")) (and (contains "/certs/token/" $old) (ne $type "simple")) }}yes{{ end -}}
{{- end -}}

{{/* Refuses values with which a move would lose data, stop the pods, or lock clients out. */}}
{{- define "cairn.checkBitnami" -}}
{{- $guide := "See \"Move from Bitnami's chart\" in docs/guide/helm.md" -}}
{{- $old := include "cairn.inherited" . | fromJson -}}
{{- if and (not .Values.auth.clusterSecret) (hasKey .Values "diagnosticMode") -}}
{{- fail (printf "--reuse-values keeps the defaults of Bitnami's chart, and hides those of this one. Use --reset-then-reuse-values, or your values file. %s" $guide) -}}
{{- end -}}

{{- $image := include "cairn.image" . -}}
{{- $theirs := regexMatch "(^|/)(bitnami[a-z]*|milvusdb)/etcd[:@]|:3\\.[0-9.]+(-debian-[0-9]+)?-r[0-9]+$" $image -}}
{{- if or (and $theirs (not (contains "-cairn." $image))) (and $old.moving (eq $image $old.container.image)) -}}
{{- fail (printf "the values name Bitnami's image %s, which has no cairn. Set image.registry=REGISTRY, image.repository=cairn and image.tag=%s, and remove image.digest. In a parent chart, these names begin with \"etcd.\". %s" $image .Chart.AppVersion $guide) -}}
{{- end -}}

{{- if $old.moving -}}
{{- with include "cairn.obstacles" . -}}
{{- fail (printf "cairn cannot take the place of Bitnami's pods with these values. Are they all of your values?%s\n%s" . $guide) -}}
{{- end -}}
{{- else if and .Release.IsUpgrade (not $old) -}}
{{- /* A parent chart may add cairn beside its etcd. It says so by giving cairn a name. */ -}}
{{- $beside := and (contains "/charts/" .Template.BasePath) (or .Values.nameOverride .Values.fullnameOverride (ne .Chart.Name "cairn")) (ne .Chart.Name "etcd") -}}
{{- if not (or $beside (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.fullname" .))) -}}
{{- range (lookup "apps/v1" "StatefulSet" (.Values.namespaceOverride | default .Release.Namespace) "").items -}}
{{- $ours := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name -}}
{{- if and $ours (or (include "cairn.runsBitnami" .) (dig "metadata" "annotations" "cairn/moved-from" "" .)) -}}
{{- if ne .metadata.namespace $.Release.Namespace -}}
{{- fail (printf "this chart has no namespaceOverride, so it cannot take over %s in the namespace %s. Install a new release from a backup" .metadata.name .metadata.namespace) -}}
{{- end -}}
{{- fail (printf "the data are in the StatefulSet %s, and this upgrade would replace it by an empty one, %s. Set fullnameOverride=%s, or give a subchart the alias etcd. To run a subchart beside it, set nameOverride=cairn. %s" .metadata.name (include "cairn.fullname" $) .metadata.name $guide) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* One line for each value that does not fit the running pods of Bitnami's chart. */}}
{{- define "cairn.obstacles" -}}
{{- $old := include "cairn.inherited" . | fromJson -}}
{{- $env := $old.env -}}
{{- $values := toJson .Values | fromJson -}}
{{- $peerURL := $env.ETCD_INITIAL_ADVERTISE_PEER_URLS -}}
{{- $running := dict
  "replicaCount" (int $old.spec.replicas | default .Values.replicaCount)
  "podManagementPolicy" $old.spec.podManagementPolicy
  "persistence.enabled" true
  "auth.rbac.create" (or (hasKey $env "ETCD_ROOT_PASSWORD") (hasKey $env "ETCD_ROOT_PASSWORD_FILE"))
  "auth.client.secureTransport" (hasPrefix "https" $env.ETCD_LISTEN_CLIENT_URLS)
  "auth.peer.secureTransport" (hasPrefix "https" $peerURL)
-}}
{{- /* With a CA, etcd demands certificates, too. */ -}}
{{- if $env.ETCD_TRUSTED_CA_FILE }}{{ $_ := set $running "auth.client.enableAuthentication" true }}{{ end -}}
{{- if $env.ETCD_PEER_CLIENT_CERT_AUTH }}{{ $_ := set $running "auth.peer.enableAuthentication" true }}{{ end -}}
{{- /* Without this value, Helm would delete the volume claim with the backups. */ -}}
{{- if eq (toString $env.ETCD_DISASTER_RECOVERY) "yes" }}{{ $_ := set $running "disasterRecovery.enabled" true }}{{ end -}}
{{- with regexFind `\.svc\.[^:,$]+:[0-9]+$` $peerURL | trimPrefix ".svc." -}}
{{- $_ := set $running "clusterDomain" (splitList ":" . | first) -}}
{{- $_ := set $running "containerPorts.peer" (splitList ":" . | last) -}}
{{- end -}}
{{- range $path, $want := $running -}}
{{- if ne (include "cairn.valueAt" (list $values $path) | default "false") (toString $want) }}
- Set {{ $path }}={{ $want }}, as in the running pods.
{{- end -}}
{{- end -}}

{{- range list "configuration" "existingConfigmap" "nodeAffinityPreset.type" "service.externalIPs" "service.extraPorts" "networkPolicy.ingressNSMatchLabels" "networkPolicy.ingressNSPodMatchLabels" -}}
{{- if include "cairn.valueAt" (list $values .) }}
- Replace {{ . }}: this chart would ignore it.
{{- end -}}
{{- end -}}

{{- range list "command" "args" "lifecycleHooks" "customStartupProbe" "customLivenessProbe" "customReadinessProbe" "extraEnvVars" -}}
{{- if index $values . | toJson | regexMatch "/opt/bitnami/(scripts|etcd/(certs/(client|peer|token)|secrets))/|\\[\"(/usr)?(/bin/)?(ba)?sh\"" }}
- Change {{ . }}: the image has neither a shell nor Bitnami's scripts, and secrets are in /certs.
{{- end -}}
{{- end -}}

{{- $peer := .Values.auth.peer -}}
{{- /* Only this chart has a default for that file. */ -}}
{{- if and $peer.existingSecret $peer.caFilename $env.ETCD_PEER_CERT_FILE (not $env.ETCD_PEER_TRUSTED_CA_FILE) }}
- Set auth.peer.caFilename="": the running pods have no CA file.
{{- end -}}
{{- if .Values.auth.clusterSecret.existingSecret }}
- Set auth.clusterSecret only after the move: etcd does not know it.
{{- end -}}
{{- if not $old.spec.volumeClaimTemplates }}
- The pods have no volumes, so each one would lose its data. Install a new release from a backup.
{{- end -}}
{{- if and (gt (int $old.spec.replicas) 1) (regexMatch ":v?3\\.[0-4]([.-]|$)" $old.container.image) }}
- Upgrade to etcd 3.5 first: {{ $old.container.image }} cannot be in one cluster with cairn.
{{- end -}}
{{- end -}}

{{/* Prints a value, unless it is empty. Call it with a list of the values and a path. */}}
{{- define "cairn.valueAt" -}}
{{- $value := first . -}}
{{- range splitList "." (last .) }}{{ $value = get ($value | default dict) . }}{{ end -}}
{{- with $value }}{{ . }}{{ end -}}
{{- end -}}
