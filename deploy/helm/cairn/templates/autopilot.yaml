{{- $name := include "cairn.fullname" . -}}
{{- with include "cairn.ownClusterSecret" . }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace . | default dict | dig "data" dict | values }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (dict "root" $ "name" . "annotations" (dict "helm.sh/resource-policy" "keep" "cairn/members" (int $.Values.replicaCount | default (include "cairn.lastSize" $) | toString))) | nindent 2 }}
type: Opaque
data:
  {{ $.Values.auth.clusterSecret.key }}: {{ first $old | default (include "cairn.newClusterSecret" . | b64enc) }}
{{- end }}
{{- $want := int .Values.replicaCount }}
{{- $confirmed := and (not (include "cairn.live" .)) (eq (int .Values.remainingMembers) $want) }}
{{- $hooks := dict }}
{{- if or $confirmed (gt (int (include "cairn.presentReplicas" .)) $want) }}{{ $_ := set $hooks "shrink" "pre-upgrade" }}{{ end }}
{{- /* A rollback runs the hook of its target, and no checks. It must also work for a cluster that is down. */}}
{{- if include "cairn.live" . }}{{ $_ := set $hooks "revert" "pre-rollback" }}{{ end }}
{{- if and $want (include "cairn.autopilot" .) }}
{{- $keep := list }}
{{- range until $want }}{{ $keep = append $keep (printf "%s-%d" $name .) }}{{ end }}
{{- range $job, $hook := $hooks }}
---
# Removes members before their pods go. If one that is to stay does not work, Helm stops.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (dict "root" $ "name" (printf "%s-%s" $name $job) "annotations" (dict "helm.sh/hook" $hook "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")) | nindent 2 }}
spec:
  backoffLimit: 3
  # It must not go on after Helm has given up.
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ $.Release.Name }}
        app.kubernetes.io/component: shrink
    spec:
      {{- include "cairn.jobPod" (dict "root" $ "job" dict "env" (dict "ETCDCTL_DIAL_TIMEOUT" "30s") "command" (list "cairn" "ctl" "member" "shrink" (printf "--if-running=%t" (eq $job "revert")) (printf "--keep=%s" (join "," $keep)))) | nindent 6 }}
{{- end }}
{{- end }}
