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
  "auth.client.secureTransport" (hasPrefix "https" $env.ETCD_LISTEN_CLIENT_URLS)
  "auth.peer.secureTransport" (hasPrefix "https" $peerURL)
-}}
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

{{- $known := include "cairn.knownValues" . | fromYaml -}}
{{- include "cairn.lostValues" (dict "known" $known "values" $values "prefix" "" "strict" (not (contains "/charts/" .Template.BasePath))) -}}
{{- if not (kindIs "string" (.Values.extraEnvVars | default list)) -}}
{{- include "cairn.accessObstacles" . -}}
{{- include "cairn.hiddenVariables" . -}}
{{- end -}}
{{- if and .Values.metrics.podMonitor.enabled (not .Values.metrics.podMonitor.namespace) }}
- Set metrics.podMonitor.namespace: the default is monitoring in Bitnami's chart, and {{ .Release.Namespace }} in this one.
{{- end -}}

{{- range list "command" "args" "lifecycleHooks" "customStartupProbe" "customLivenessProbe" "customReadinessProbe" "extraEnvVars" -}}
{{- if index $values . | toJson | regexMatch "/opt/bitnami/(scripts|etcd/(certs/(client|peer|token)|secrets))/|\\[\"(/usr)?(/bin/)?(ba)?sh\"" }}
- Change {{ . }}: the image has neither a shell nor Bitnami's scripts, and secrets are in /certs.
{{- end -}}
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

{{/*
One line for each value that would change who may connect or log in. Only the cluster knows whether
authentication is on, so the job of the check compares that with auth.rbac.create.
*/}}
{{- define "cairn.accessObstacles" -}}
{{- $old := include "cairn.inherited" . | fromJson -}}
{{- $env := $old.env -}}
{{- with .Values.auth.rbac -}}
{{- if and .create (not (or .existingSecret $env.ETCD_ROOT_PASSWORD $env.ETCD_ROOT_PASSWORD_FILE)) }}
- Set auth.rbac.create=false, as in the running pods.
{{- else if and .create (not $old.spec.replicas) }}
- Start the old pods, so that the check can ask whether authentication is on. Or move with auth.rbac.create=false, which leaves it as it is.
{{- end -}}
{{- end -}}
{{- if and (include "cairn.usesJWT" .) (not (hasPrefix "jwt" (toString $env.ETCD_AUTH_TOKEN))) }}
- Set auth.token.type=simple, as in the running pods.
{{- end -}}

{{- $new := dict -}}
{{- range include "cairn.containerEnv" . | fromYamlArray }}{{ $_ := set $new .name (.value | default "-") }}{{ end -}}
{{- range $side, $prefix := dict "client" "ETCD_" "peer" "ETCD_PEER_" -}}
{{- $login := print $prefix "CLIENT_CERT_AUTH" -}}
{{- $hadLogin := not (has (get $env $login) (list "" "false")) -}}
{{- if eq $hadLogin (has (get $new $login) (list "" "false")) }}
- Set auth.{{ $side }}.enableAuthentication={{ $hadLogin }}, as in the running pods.
{{- end -}}
{{- $ca := print $prefix "TRUSTED_CA_FILE" -}}
{{- $file := get $env $ca | splitList "/" | last -}}
{{- if ne $file (get $new $ca | splitList "/" | last) }}
- Set auth.{{ $side }}.caFilename={{ $file | default (quote "") }}: the running pods have {{ $ca }}={{ get $env $ca | quote }}.
{{- end -}}
{{- end -}}

{{- if .Values.networkPolicy.enabled -}}
{{- $policy := include "cairn.inheritedPolicy" . | fromJson -}}
{{- if and (has "Egress" ($policy.policyTypes | default list)) (ne (toJson $policy.egress) "[{}]") }}
- The network policy limits egress, and that of this chart does not. Write a policy of your own for ingress and egress. Then set networkPolicy.enabled=false.
{{- else if and (not $policy) (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace "").items }}
- Set networkPolicy.enabled=false, as in the running release: a new policy could admit clients that your other policies keep out.
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The specification of the network policy of a release that comes from Bitnami's chart, as JSON. */}}
{{- define "cairn.inheritedPolicy" -}}
{{- $policy := dict -}}
{{- if include "cairn.inherited" . | fromJson -}}
{{- $policy = lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace (include "cairn.fullname" .) | default dict -}}
{{- end -}}
{{- dig "spec" dict $policy | toJson -}}
{{- end -}}

{{/* One line for each variable of a ConfigMap or a secret that only this chart would override. */}}
{{- define "cairn.hiddenVariables" -}}
{{- $old := include "cairn.inherited" . | fromJson -}}
{{- $own := include "cairn.extraEnv" . | fromYamlArray -}}
{{- range $kind, $name := dict "ConfigMap" .Values.extraEnvVarsCM "Secret" .Values.extraEnvVarsSecret -}}
{{- if $name -}}
{{- $data := lookup "v1" $kind $.Release.Namespace (tpl $name $) | default dict | dig "data" dict -}}
{{- range include "cairn.containerEnv" $ | fromYamlArray -}}
{{- if and (hasKey $data .name) (not (hasKey $old.env .name)) (not (has . $own)) }}
- Put {{ .name }} into extraEnvVars: this chart would override the one in the {{ $kind }}.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Not empty if clients need a certificate. With only a caFilename, Bitnami's pods demand one, but do not
take its name for a user. That value has a default here, so the running pods have to tell.
*/}}
{{- define "cairn.checksClients" -}}
{{- $env := include "cairn.inherited" . | fromJson | dig "env" dict -}}
{{- $onlyCA := and (contains "/certs/client/" (get $env "ETCD_TRUSTED_CA_FILE")) (has (get $env "ETCD_CLIENT_CERT_AUTH") (list "" "false")) -}}
{{- with .Values.auth.client }}{{ if or .enableAuthentication (and $onlyCA .caFilename) }}yes{{ end }}{{ end -}}
{{- end -}}

{{/* Prints a value, unless it is empty. Call it with a list of the values and a path. */}}
{{- define "cairn.valueAt" -}}
{{- $value := first . -}}
{{- range splitList "." (last .) }}{{ $value = get ($value | default dict) . }}{{ end -}}
{{- with $value }}{{ . }}{{ end -}}
{{- end -}}
