{{- $rbac := .Values.auth.rbac -}}
{{- $name := include "cairn.fullname" . -}}
{{- /* Bitnami's pods need their secret until they are replaced, and it may be the only copy of the password. */ -}}
{{- $running := include "cairn.inherited" . | fromJson -}}
{{- $inUse := and $running.moving (toJson $running.env | contains "\"ETCD_ROOT_PASSWORD") -}}
{{- if and (or $rbac.create $inUse) (not $rbac.existingSecret) -}}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name | default dict -}}
{{- $key := $rbac.existingSecretPasswordKey | default "etcd-root-password" -}}
apiVersion: v1
kind: Secret
metadata:
  # The volumes outlast an uninstallation, and they need this password.
  {{- include "cairn.metadata" (dict "root" . "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: Opaque
data:
  {{ $key }}: {{ if $rbac.rootPassword }}{{ toString $rbac.rootPassword | b64enc }}{{ else }}{{ dig "data" $key (b64enc (randAlphaNum 20)) $old }}{{ end }}
---
{{ end -}}
{{- if and (include "cairn.usesJWT" .) (not .Values.auth.token.privateKey.existingSecret) -}}
{{- $secret := printf "%s-jwt-token" $name -}}
{{- $old := lookup "v1" "Secret" .Release.Namespace $secret | default dict -}}
{{- $file := .Values.auth.token.privateKey.filename -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" $secret) | nindent 2 }}
type: Opaque
data:
  {{ $file }}: {{ dig "data" $file "" $old | default (genPrivateKey "rsa" | b64enc) }}
---
{{ end -}}
{{- /* Helm would wait for this job in vain while the pods wait for the operator. */ -}}
{{- $standby := and (include "cairn.replays" .) (.Values.startFromArchive).follow -}}
{{- if and $rbac.create (not $standby) (not (include "cairn.unreachedPods" .)) -}}
# Fails if root has another password. The members turn authentication on themselves, but an image before
# 0.5.0 does not: then this job does.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" (printf "%s-auth" $name) "annotations" (dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")) | nindent 2 }}
spec:
  backoffLimit: 20
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ .Release.Name }}
        app.kubernetes.io/component: auth
    spec:
      {{- include "cairn.jobPod" (dict "root" . "job" dict "command" (list "cairn" "ctl" "auth" "enable" "--create-root" "--check-password") "env" (dict "ETCDCTL_USER" "" "ETCDCTL_COMMAND_TIMEOUT" "60s")) | nindent 6 }}
{{- end }}
