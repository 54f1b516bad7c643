{{- $name := include "cairn.fullname" . -}}
{{- with include "cairn.ownClusterSecret" . }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace . | default dict | dig "data" dict | values }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (dict "root" $ "name" . "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: Opaque
data:
  {{ $.Values.auth.clusterSecret.key }}: {{ first $old | default (include "cairn.newClusterSecret" . | b64enc) }}
{{- end }}
{{- $want := int .Values.replicaCount }}
{{- $confirmed := and (not (include "cairn.live" .)) (eq (int .Values.remainingMembers) $want) }}
{{- if and $want (include "cairn.autopilot" .) (or $confirmed (gt (int (include "cairn.presentReplicas" .)) $want)) }}
{{- $keep := list }}
{{- range until $want }}{{ $keep = append $keep (printf "%s-%d" $name .) }}{{ end }}
{{- $env := ternary (list (dict "name" "ETCDCTL_USER" "value" "root:$(ETCD_ROOT_PASSWORD)")) list .Values.auth.rbac.create }}
---
# Removes members before their pods go. If one that is to stay does not work, the upgrade fails.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" (printf "%s-shrink" $name) "annotations" (dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")) | nindent 2 }}
spec:
  backoffLimit: 3
  # It must not go on after Helm has given up.
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ .Release.Name }}
        app.kubernetes.io/component: shrink
    spec:
      {{- include "cairn.jobPod" (dict "root" . "job" dict "env" $env "command" (list "cairn" "ctl" "member" "shrink" "--dial-timeout=30s" (printf "--keep=%s" (join "," $keep)))) | nindent 6 }}
{{- end }}
