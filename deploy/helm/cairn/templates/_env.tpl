{{/* The options of a member. They need the variable MY_POD_NAME. */}}
{{- define "cairn.memberEnv" -}}
{{- $ports := .Values.containerPorts -}}
{{- $auth := .Values.auth -}}
{{- $autopilot := include "cairn.autopilot" . -}}
- name: ETCD_NAME
  value: $(MY_POD_NAME)
# The directory of Bitnami's chart, so that its volumes can be used.
- name: ETCD_DATA_DIR
  value: /bitnami/etcd/data
- name: ETCD_LISTEN_CLIENT_URLS
  value: {{ include "cairn.clientScheme" . }}://0.0.0.0:{{ $ports.client }}
- name: ETCD_ADVERTISE_CLIENT_URLS
  value: {{ include "cairn.clientScheme" . }}://$(MY_POD_NAME).{{ include "cairn.domain" . }}:{{ $ports.client }}
{{- if .Values.extraHostNames }}
# A default: a flag, or a variable from any source, replaces it.
- name: CAIRN_DEFAULT_ETCD_HOST_WHITELIST
  value: {{ include "cairn.hostNames" . | quote }}
{{- end }}
- name: ETCD_LISTEN_PEER_URLS
  value: {{ include "cairn.peerScheme" . }}://0.0.0.0:{{ $ports.peer }}
- name: ETCD_INITIAL_ADVERTISE_PEER_URLS
  value: {{ include "cairn.peerScheme" . }}://$(MY_POD_NAME).{{ include "cairn.domain" . }}:{{ $ports.peer }}
- name: ETCD_LISTEN_METRICS_URLS
  value: http://0.0.0.0:{{ $ports.metrics }}
- name: ETCD_INITIAL_CLUSTER
  value: {{ include "cairn.initialCluster" . }}
- name: ETCD_INITIAL_CLUSTER_TOKEN
  value: {{ .Values.initialClusterToken | quote }}
- name: ETCD_INITIAL_CLUSTER_STATE
  value: {{ .Values.initialClusterState | default "new" }}
{{- with and $autopilot (include "cairn.foundUntil" .) }}
- name: ETCD_FOUND_UNTIL
  value: {{ . | quote }}
{{- end }}
- name: ETCD_LOG_LEVEL
  value: {{ .Values.logLevel }}
{{- with .Values.autoCompactionMode }}
- name: ETCD_AUTO_COMPACTION_MODE
  value: {{ . }}
{{- end }}
{{- with .Values.autoCompactionRetention }}
- name: ETCD_AUTO_COMPACTION_RETENTION
  value: {{ . | quote }}
{{- end }}
{{- if (.Values.archive).url }}
{{- if not (or (hasPrefix "s3://" .Values.archive.url) .Values.archive.existingClaim .Values.extraVolumeMounts) }}
{{- fail "archive.url must be s3://BUCKET/PREFIX, or /archive with archive.existingClaim" }}
{{- end }}
- name: ETCD_ARCHIVE
  value: {{ .Values.archive.url | quote }}
- name: ETCD_ARCHIVE_KEY_FILE
  value: {{ include "cairn.archiveKey" . }}
- name: ETCD_ARCHIVE_KEEP
  value: {{ .Values.archive.keep | default "7d" | quote }}
- name: ETCD_ARCHIVE_EVERY
  value: {{ .Values.archive.every | default "1s" | quote }}
{{- end }}
{{- with .Values.maxProcs }}
- name: GOMAXPROCS
  value: {{ . | quote }}
{{- end }}
{{- with $auth.client }}
{{- if and .secureTransport .useAutoTLS }}
- name: ETCD_AUTO_TLS
  value: "true"
{{- else if .secureTransport }}
- name: ETCD_CERT_FILE
  value: /certs/client/{{ .certFilename }}
- name: ETCD_KEY_FILE
  value: /certs/client/{{ .certKeyFilename }}
{{- if .enableAuthentication }}
- name: ETCD_CLIENT_CERT_AUTH
  value: "true"
{{- end }}
{{- if include "cairn.checksClients" $ }}
- name: ETCD_TRUSTED_CA_FILE
  value: /certs/client/{{ .caFilename | default "ca.crt" }}
{{- end }}
{{- end }}
{{- end }}
{{- include "cairn.peerEnv" . | nindent 0 }}
{{- if include "cairn.clusterSecret" . }}
- name: ETCD_CLUSTER_SECRET_FILE
  value: /certs/cluster/{{ $auth.clusterSecret.key }}
{{- end }}
{{- if $auth.rbac.create }}
# With it, a member serves nobody until authentication is on.
- name: CAIRN_ROOT_PASSWORD_FILE
  value: /certs/root/password
{{- end }}
{{- if include "cairn.usesJWT" . }}
- name: ETCD_AUTH_TOKEN
  value: jwt,priv-key=/certs/token/{{ $auth.token.privateKey.filename }},sign-method={{ $auth.token.signMethod }},ttl={{ $auth.token.ttl }}
{{- end }}
{{- end -}}

{{/* All variables of a member's container. A name may appear twice. */}}
{{- define "cairn.listedEnv" -}}
{{- $endpoint := printf "%s://localhost:%v" (include "cairn.clientScheme" .) .Values.containerPorts.client -}}
{{- $forCommands := list (dict "name" "ETCDCTL_ENDPOINTS" "value" $endpoint) | toYaml -}}
{{- range list (include "cairn.podEnv" .) (include "cairn.memberEnv" .) $forCommands (include "cairn.clientEnv" .) (include "cairn.extraEnv" .) -}}
{{- range fromYamlArray . }}
- {{ toJson . }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The same with each name once. The values of the user win. */}}
{{- define "cairn.containerEnv" -}}
{{- include "cairn.joinEnv" (list (include "cairn.listedEnv" .)) -}}
{{- end -}}

{{/*
cairn.listedEnv, if it has a name twice, and the running release has the same variables. Helm then
needs no patch for it, so an upgrade that changes no variable takes one step.
*/}}
{{- define "cairn.unchangedEnv" -}}
{{- if and (include "cairn.doubledVariables" .) (not (include "cairn.replacesNoPod" .)) -}}
{{- $running := list -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.fullname" .)).spec.template.spec.containers -}}
{{- if eq .name "etcd" }}{{ $running = .env }}{{ end -}}
{{- end -}}
{{- $listed := include "cairn.listedEnv" . -}}
{{- if eq (include "cairn.comparableEnv" $running) (include "cairn.comparableEnv" (fromYamlArray $listed)) }}{{ $listed }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Prints a list of variables without what the API server changes: defaults, and the order of the names. */}}
{{- define "cairn.comparableEnv" -}}
{{- $byName := dict -}}
{{- range . }}{{ $_ := set $byName .name (append (get $byName .name | default list) .) }}{{ end -}}
{{- toJson $byName | replace `"apiVersion":"v1",` "" | replace `"divisor":"0",` "" | replace `,"value":""` "" -}}
{{- end -}}

{{- define "cairn.replacesNoPod" -}}
{{- $strategy := .Values.updateStrategy | default dict -}}
{{- if ge (int ($strategy.rollingUpdate).partition) (int .Values.replicaCount) }}yes{{ end -}}
{{- end -}}

{{/*
The variables that the previous revision may have twice, as Bitnami's chart and this one up to 0.7.0
allow. The StatefulSet does not always show that, because a patch merges the two.
*/}}
{{- define "cairn.doubledVariables" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.fullname" .) | default dict -}}
{{- if and $set (not (dig "metadata" "annotations" "cairn/unique-variables" "" $set)) -}}
{{- $running := list -}}
{{- range dig "spec" "template" "spec" "containers" list $set -}}
{{- if eq .name "etcd" }}{{ range .env }}{{ $running = append $running .name }}{{ end }}{{ end -}}
{{- end -}}
{{- $ofChart := include "cairn.memberEnv" . | fromYamlArray | toJson -}}
{{- $ofUser := include "cairn.extraEnv" . | fromYamlArray -}}
{{- range include "cairn.containerEnv" . | fromYamlArray -}}
{{- $count := sub (len $running) (len (without $running .name)) -}}
{{- $overrides := and (contains (quote .name) (toJson $ofUser)) (contains (quote .name) $ofChart) -}}
{{- $isNew := and (include "cairn.runsBitnami" $set) (has .name (list "ETCD_INITIAL_CLUSTER_STATE" "ETCD_LISTEN_METRICS_URLS")) -}}
{{- if or (gt $count 1) (and $count $overrides (not $isNew)) }} {{ .name }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Refuses a variable of the user that takes the port of the probes away. */}}
{{- define "cairn.checkProbePort" -}}
{{- $port := .Values.containerPorts.metrics -}}
{{- range include "cairn.extraEnv" . | fromYamlArray -}}
{{- $urls := regexReplaceAll `http://(localhost|127\.[0-9.]+|\[::1\]):` (.value | default "" | toString) "local:" -}}
{{- if and (eq .name "ETCD_LISTEN_METRICS_URLS") $urls (not (regexMatch (printf `http://[^,]*:%v(,|$)|\)(,|$)` $port) $urls)) -}}
{{- fail (printf "the probes need http://0.0.0.0:%v, but extraEnvVars has %s=%s. Set containerPorts.metrics to the port of that variable, or add the URL to it" $port .name .value) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "cairn.restoreEnv" -}}
# With it, the restore reads further options of the member, such as ETCD_WAL_DIR.
- name: ETCD_DATA_DIR
  value: /bitnami/etcd/data
{{- if include "cairn.autopilot" . }}
- name: ETCD_LISTEN_PEER_URLS
  value: {{ include "cairn.peerScheme" . }}://0.0.0.0:{{ .Values.containerPorts.peer }}
{{- include "cairn.peerEnv" . }}
{{- end }}
{{- end -}}

{{/* Variables that others refer to. Values for Bitnami's chart may use the last two. */}}
{{- define "cairn.podEnv" -}}
{{- $used := toJson (list .Values.extraEnvVars .Values.command .Values.args) -}}
{{- $own := toJson .Values.extraEnvVars -}}
- name: MY_POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- if and (contains "$(MY_POD_IP)" $used) (not (contains "\"MY_POD_IP\"" $own)) }}
- name: MY_POD_IP
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
{{- end }}
{{- if and (contains "$(MY_STS_NAME)" $used) (not (contains "\"MY_STS_NAME\"" $own)) }}
- name: MY_STS_NAME
  value: {{ include "cairn.fullname" . }}
{{- end }}
{{- end -}}

{{/*
Joins lists of variables. Of equal names, only the last value stays: server-side apply demands that.
$(NAME) can refer only to an earlier variable. So a value with such a reference keeps its own place,
and any other one takes the first place of its name.
*/}}
{{- define "cairn.joinEnv" -}}
{{- $names := list -}}
{{- $byName := dict -}}
{{- range . -}}
{{- range fromYamlArray . -}}
{{- if contains "$(" (toString .value) -}}
{{- $names = without $names .name -}}
{{- $self := printf "$(%s)" .name -}}
{{- $_ := set . "value" (replace $self (dig .name "value" $self $byName | toString) .value) -}}
{{- end -}}
{{- $names = append $names .name -}}
{{- $_ := set $byName .name . -}}
{{- end -}}
{{- end -}}
{{- range uniq $names }}
- {{ get $byName . | toJson }}
{{- end -}}
{{- end -}}

{{- define "cairn.extraEnv" -}}
{{- tpl (toYaml (.Values.extraEnvVars | default list)) . -}}
{{- end -}}

{{- define "cairn.extraEnvFrom" -}}
{{- with .Values.extraEnvVarsCM }}
- configMapRef:
    name: {{ tpl . $ }}
{{- end }}
{{- with .Values.extraEnvVarsSecret }}
- secretRef:
    name: {{ tpl . $ }}
{{- end }}
{{- end -}}

{{/* What the container of the member and that of the restore have in common. */}}
{{- define "cairn.memberSettings" -}}
{{- if or (include "cairn.extraEnvFrom" .) (.Values.archive).credentialsSecret }}
envFrom:
  {{- with (.Values.archive).credentialsSecret }}
  - secretRef:
      name: {{ . }}
  {{- end }}
  {{- include "cairn.extraEnvFrom" . | nindent 2 }}
{{- end }}
{{- with include "cairn.resources" . | fromYaml }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
