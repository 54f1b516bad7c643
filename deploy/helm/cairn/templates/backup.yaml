{{- with .Values.disasterRecovery }}
{{- if .enabled }}
{{- $name := printf "%s-snapshotter" (include "cairn.fullname" $) -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "cairn.metadata" (dict "root" $ "name" $name) | nindent 2 }}
spec:
  schedule: {{ .cronjob.schedule | quote }}
  successfulJobsHistoryLimit: {{ .cronjob.historyLimit }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels:
            app.kubernetes.io/instance: {{ $.Release.Name }}
            app.kubernetes.io/component: snapshotter
            {{- with .cronjob.podLabels }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .cronjob.podAnnotations }}
          annotations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          {{- $env := ternary (list (dict "name" "ETCDCTL_USER" "value" "root:$(ETCD_ROOT_PASSWORD)")) list $.Values.auth.rbac.create }}
          {{- $mount := dict "name" "snapshots" "mountPath" .cronjob.snapshotsDir }}
          {{- with .pvc.subPath }}{{ $_ := set $mount "subPath" . }}{{ end }}
          {{- $volume := dict "name" "snapshots" "persistentVolumeClaim" (dict "claimName" (tpl (.pvc.existingClaim | default $name) $)) }}
          {{- include "cairn.jobPod" (dict "root" $ "job" .cronjob "env" $env "mounts" (list $mount) "volumes" (list $volume) "command" (list "cairn" "backup" .cronjob.snapshotsDir (printf "--keep=%v" .cronjob.snapshotHistoryLimit))) | nindent 10 }}
{{- if not .pvc.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  # The backups stay when the release is uninstalled.
  {{- include "cairn.metadata" (dict "root" $ "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
spec:
  accessModes: {{ toJson .pvc.accessModes }}
  resources:
    requests:
      storage: {{ .pvc.size }}
  {{- include "cairn.storageClass" (default $.Values.global.defaultStorageClass .pvc.storageClassName) | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
