{{- define "cairn.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 63 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The labels that select the members. They never change: a StatefulSet keeps its selector. */}}
{{- define "cairn.selector" -}}
{{- with include "cairn.inherited" . | fromJson -}}
{{- toYaml .spec.selector.matchLabels -}}
{{- else -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: etcd
{{- end -}}
{{- end -}}

{{/* The metadata of an object. Call it with a dict of root, name, and what the object adds. */}}
{{- define "cairn.metadata" -}}
{{- $ := .root -}}
name: {{ .name }}
namespace: {{ default $.Release.Namespace .namespace }}
labels:
  {{- include "cairn.selector" $ | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" }}
  {{- with merge (dict) (default dict .labels) $.Values.commonLabels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with merge (dict) (default dict .annotations) $.Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "cairn.image" -}}
{{- $registry := default .Values.image.registry .Values.global.imageRegistry -}}
{{- if $registry }}{{ $registry }}/{{ end }}{{ .Values.image.repository }}
{{- if .Values.image.digest }}@{{ .Values.image.digest }}
{{- else }}:{{ default .Chart.AppVersion .Values.image.tag }}{{ end }}
{{- end -}}

{{- define "cairn.pullSecrets" -}}
{{- with concat .Values.global.imagePullSecrets .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name }}{{ else }}{{ . }}{{ end }}
  {{- end }}
{{- end }}
{{- end -}}

{{- define "cairn.storageClass" -}}
{{- with . }}
storageClassName: {{ if eq . "-" }}""{{ else }}{{ . }}{{ end }}
{{- end }}
{{- end -}}

{{/* A security context of the values without the switch "enabled". */}}
{{- define "cairn.securityContext" -}}
{{- if .enabled }}
securityContext:
  {{- omit . "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "cairn.serviceAccount" -}}
{{- default (ternary (include "cairn.fullname" .) "default" .Values.serviceAccount.create) .Values.serviceAccount.name -}}
{{- end -}}

{{- define "cairn.clientScheme" -}}{{ ternary "https" "http" .Values.auth.client.secureTransport }}{{- end -}}
{{- define "cairn.peerScheme" -}}{{ ternary "https" "http" .Values.auth.peer.secureTransport }}{{- end -}}

{{/* The end of the names of all members. */}}
{{- define "cairn.domain" -}}
{{ include "cairn.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* All names under which clients reach a pod: those of both services, and its own. */}}
{{- define "cairn.hostNames" -}}
{{- $name := include "cairn.fullname" . -}}
{{- $names := concat (list "$(MY_POD_NAME)") (.Values.extraHostNames | default list) -}}
{{- range $host := list $name (printf "%s-headless" $name) (printf "$(MY_POD_NAME).%s-headless" $name) -}}
{{- $names = append $names $host -}}
{{- range list $.Release.Namespace "svc" $.Values.clusterDomain "" -}}
{{- $host = printf "%s.%s" $host . -}}
{{- $names = append $names $host -}}
{{- end -}}
{{- end -}}
{{- join "," $names -}}
{{- end -}}

{{- define "cairn.initialCluster" -}}
{{- range $i := until (int .Values.replicaCount) -}}
{{- if $i }},{{ end }}{{ include "cairn.fullname" $ }}-{{ $i }}={{ include "cairn.peerScheme" $ }}://{{ include "cairn.fullname" $ }}-{{ $i }}.{{ include "cairn.domain" $ }}:{{ $.Values.containerPorts.peer }}
{{- end -}}
{{- end -}}

{{- define "cairn.rootSecret" -}}
{{- default (include "cairn.fullname" .) (tpl (.Values.auth.rbac.existingSecret | default "") .) -}}
{{- end -}}

{{/* Options for cairn as a client of the cluster: for the jobs, and for commands inside of the pods. */}}
{{- define "cairn.clientEnv" -}}
{{- $client := .Values.auth.client -}}
{{- if $client.secureTransport }}
{{- if or $client.useAutoTLS (not (include "cairn.checksClients" .)) }}
- name: ETCDCTL_INSECURE_SKIP_TLS_VERIFY
  value: "true"
{{- else }}
- name: ETCDCTL_CACERT
  value: /certs/client/{{ $client.caFilename | default "ca.crt" }}
- name: ETCDCTL_CERT
  value: /certs/client/{{ $client.certFilename }}
- name: ETCDCTL_KEY
  value: /certs/client/{{ $client.certKeyFilename }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Not empty if a job needs /certs/client. A variable of the user, such as ETCDCTL_CACERT, may name a file there. */}}
{{- define "cairn.needsClientCerts" -}}
{{- $named := or (include "cairn.extraEnvFrom" .) (include "cairn.extraEnv" . | regexMatch "/certs/client|KeyRef") -}}
{{- with .Values.auth.client }}{{ if and .secureTransport (or (include "cairn.checksClients" $) $named) (not .useAutoTLS) }}yes{{ end }}{{ end }}
{{- end -}}

{{/*
A pod that is to end serves on until the nodes have taken it out of the service. This is no default in
values.yaml, because Helm would merge it with a preStop of the user, and skip it with --reuse-values.
*/}}
{{- define "cairn.lifecycle" -}}
{{- $hooks := deepCopy (.Values.lifecycleHooks | default dict) -}}
{{- $seconds := min 5 (div (.Values.terminationGracePeriodSeconds | default 30) 2) -}}
{{- if and $seconds (not $hooks.preStop) (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) -}}
{{- $_ := set $hooks "preStop" (dict "sleep" (dict "seconds" $seconds)) -}}
{{- end -}}
{{- toYaml $hooks -}}
{{- end -}}

{{/* Certificates and keys from secrets: the volumes, or where they are mounted. */}}
{{- define "cairn.secretNames" -}}
{{- $auth := .Values.auth -}}
{{- $out := dict -}}
{{- range $side := list "client" "peer" -}}
{{- $tls := index $auth $side -}}
{{- if and $tls.secureTransport (not $tls.useAutoTLS) -}}
{{- $_ := set $out (printf "%s-certs" $side) (dict "path" (printf "/certs/%s" $side) "secret" (required (printf "auth.%s.secureTransport needs auth.%s.existingSecret or useAutoTLS" $side $side) (tpl ($tls.existingSecret | default "") $))) -}}
{{- end -}}
{{- end -}}
{{- if include "cairn.usesJWT" . -}}
{{- $_ := set $out "token" (dict "path" "/certs/token" "secret" (tpl ($auth.token.privateKey.existingSecret | default "") . | default (printf "%s-jwt-token" (include "cairn.fullname" .)))) -}}
{{- end -}}
{{- with include "cairn.clusterSecret" . -}}
{{- $_ := set $out "cluster-secret" (dict "path" "/certs/cluster" "secret" .) -}}
{{- end -}}
{{- toYaml $out -}}
{{- end -}}

{{- define "cairn.secretVolumes" -}}
{{- range $name, $s := include "cairn.secretNames" . | fromYaml }}
- name: {{ $name }}
  secret:
    secretName: {{ $s.secret }}
    defaultMode: 0440
{{- end }}
{{- end -}}

{{- define "cairn.secretMounts" -}}
{{- range $name, $s := include "cairn.secretNames" . | fromYaml }}
- name: {{ $name }}
  mountPath: {{ $s.path }}
  readOnly: true
{{- end }}
{{- end -}}

{{/* Not empty while the pods restore an archive. A standby must outlast upgrades, or it would start empty. */}}
{{- define "cairn.replays" -}}
{{- if and (.Values.startFromArchive).url (eq .Values.initialClusterState "new") }}yes{{ end -}}
{{- end -}}

{{/*
The pods that this upgrade does not reach. Kubernetes replaces the last pod, and waits until it is
ready. Before a cluster is founded, no pod gets ready alone.
*/}}
{{- define "cairn.unreachedPods" -}}
{{- if and .Release.IsUpgrade (not .Values.recoverFrom) (or .Values.foundUntil (include "cairn.replays" .)) -}}
{{- $name := include "cairn.fullname" . -}}
{{- $status := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | default dict | dig "status" dict -}}
{{- if and $status.replicas (not $status.readyReplicas) -}}
{{- range until (int (sub $status.replicas 1)) }} {{ $name }}-{{ . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
