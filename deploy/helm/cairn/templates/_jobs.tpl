{{/*
The resources of a job. A ResourceQuota demands each kind that the members have. The amounts are
small, because neither a quota nor a node needs to have room for one more member. But a job with
readsAllData may use as much memory and disk as a member.
*/}}
{{- define "cairn.jobResources" -}}
{{- $members := include "cairn.resources" .root | fromYaml -}}
{{- $small := dict "cpu" (list "100m" "500m") "memory" (list "64Mi" "256Mi") "ephemeral-storage" (list "50Mi" "1Gi") -}}
{{- $requests := dict -}}
{{- $limits := dict -}}
{{- range $kind, $amounts := $small -}}
{{- $limit := get ($members.limits | default dict) $kind -}}
{{- if or $limit (get ($members.requests | default dict) $kind) }}{{ $_ := set $requests $kind (first $amounts) }}{{ end -}}
{{- if $limit }}{{ $_ := set $limits $kind (ternary $limit (last $amounts) (and (hasKey $ "readsAllData") (ne $kind "cpu"))) }}{{ end -}}
{{- end -}}
{{- $derived := ternary (dict) (dict "requests" $requests "limits" $limits) (empty $requests) -}}
{{- .job.resources | default .root.Values.jobResources | default $derived | toYaml -}}
{{- end -}}

{{/*
Makes the references in a list of variables or volumes optional. A job may run before Helm creates
the ConfigMaps and secrets of its revision, and would wait for them for ever.
*/}}
{{- define "cairn.optionalReferences" -}}
{{- regexReplaceAll `"(configMap|secret)(KeyRef)?":\{"` (fromYamlArray . | toJson) `${0}optional":true,"` | fromYamlArray | toYaml -}}
{{- end -}}

{{/*
The specification of a pod that runs one command as a client of the cluster. Call it with a dict of
root, job and command, and optionally env, memberEnv, mounts, volumes, serviceAccount and restartPolicy.
*/}}
{{- define "cairn.jobPod" -}}
{{- $ := .root -}}
{{- $job := .job -}}
{{- $mounts := .mounts | default list -}}
{{- $volumes := .volumes | default list -}}
{{- if include "cairn.needsClientCerts" $ -}}
{{- $mounts = append $mounts (dict "name" "client-certs" "mountPath" "/certs/client" "readOnly" true) -}}
{{- $volumes = append $volumes (dict "name" "client-certs" "secret" (dict "secretName" (tpl $.Values.auth.client.existingSecret $) "defaultMode" 0440)) -}}
{{- end -}}
{{- $taken := list -}}
{{- range $mounts }}{{ $taken = concat $taken (list .name (clean .mountPath)) }}{{ end -}}
{{- range $volume := tpl (toYaml ($.Values.extraVolumes | default list)) $ | include "cairn.optionalReferences" | fromYamlArray -}}
{{- /* A job on another node would wait for ever for a claim that a member holds, or for a path of its node. */ -}}
{{- $shared := regexMatch "^$|OrCreate$" (dig "hostPath" "type" "" $volume | default "") -}}
{{- with $volume.persistentVolumeClaim -}}
{{- $shared = lookup "v1" "PersistentVolumeClaim" $.Release.Namespace .claimName | default dict | dig "spec" "accessModes" list | toJson | contains "Many" -}}
{{- end -}}
{{- range tpl (toYaml ($.Values.extraVolumeMounts | default list)) $ | fromYamlArray -}}
{{- if and $shared (eq .name $volume.name) (not (has .name $taken)) (not (has (clean .mountPath) $taken)) -}}
{{- $mounts = append $mounts . -}}
{{- $volumes = append $volumes $volume | uniq -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- include "cairn.pullSecrets" $ }}
serviceAccountName: {{ .serviceAccount | default (include "cairn.serviceAccount" $) }}
automountServiceAccountToken: false
enableServiceLinks: false
restartPolicy: {{ .restartPolicy | default "OnFailure" }}
{{- include "cairn.securityContext" $.Values.podSecurityContext }}
{{- range $key := list "nodeSelector" "tolerations" }}
{{- with default (index $.Values $key) (index $job $key) }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
containers:
  - name: cairn
    image: {{ include "cairn.image" $ }}
    imagePullPolicy: {{ $.Values.image.pullPolicy }}
    {{- include "cairn.securityContext" $.Values.containerSecurityContext | nindent 4 }}
    command: {{ toJson .command }}
    env:
      {{- /* The job's variables win: the user's ETCDCTL_ENDPOINTS, for example, is meant for a member's pod. */}}
      {{- $extra := include "cairn.extraEnv" $ | include "cairn.optionalReferences" | replace "containerName: etcd\n" "containerName: cairn\n" }}
      {{- include "cairn.joinEnv" (list (include "cairn.podEnv" $) (.memberEnv | default "") $extra (include "cairn.jobEnv" .)) | indent 6 }}
    {{- with include "cairn.extraEnvFrom" $ }}
    envFrom:
      {{- replace "Ref:\n" "Ref:\n    optional: true\n" . | indent 6 }}
    {{- end }}
    {{- with include "cairn.jobResources" . | fromYaml }}
    resources:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    volumeMounts: {{ toJson $mounts }}
volumes: {{ toJson $volumes }}
{{- end -}}

{{/* Timeouts are variables, too, because a command refuses a flag beside the user's variable. */}}
{{- define "cairn.jobEnv" -}}
{{- $ := .root -}}
- name: ETCDCTL_API
  value: "3"
- name: ETCDCTL_ENDPOINTS
  value: {{ include "cairn.clientScheme" $ }}://{{ include "cairn.fullname" $ }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:{{ $.Values.service.ports.client }}
{{- include "cairn.clientEnv" $ }}
{{- if $.Values.auth.rbac.create }}
- name: ETCD_ROOT_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "cairn.rootSecret" $ }}
      key: {{ $.Values.auth.rbac.existingSecretPasswordKey | default "etcd-root-password" }}
- name: ETCDCTL_USER
  value: root:$(ETCD_ROOT_PASSWORD)
- name: ETCDCTL_PASSWORD
  value: ""
{{- end }}
{{- range $name, $value := .env }}
- name: {{ $name }}
  value: {{ quote $value }}
{{- end }}
{{- end -}}
