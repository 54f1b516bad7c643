{{- /* The pod of a job with the volume of the backups. Call it with a dict of root and command. */ -}}
{{- define "cairn.backupPod" -}}
{{- $root := .root -}}
{{- $command := .command -}}
{{- with $root.Values.disasterRecovery -}}
metadata:
  labels:
    app.kubernetes.io/instance: {{ $root.Release.Name }}
    app.kubernetes.io/component: snapshotter
    {{- with .cronjob.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .cronjob.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- $mount := dict "name" "snapshots" "mountPath" .cronjob.snapshotsDir }}
  {{- with .pvc.subPath }}{{ $_ := set $mount "subPath" . }}{{ end }}
  {{- $claim := tpl (.pvc.existingClaim | default (printf "%s-snapshotter" (include "cairn.fullname" $root))) $root }}
  {{- $volume := dict "name" "snapshots" "persistentVolumeClaim" (dict "claimName" $claim) }}
  {{- $mounts := prepend (include "cairn.archiveKeyMount" $root | fromYamlArray) $mount }}
  {{- $volumes := prepend (include "cairn.archiveKeyVolume" $root | fromYamlArray) $volume }}
  {{- $env := dict }}
  {{- if ($root.Values.archive).existingSecret }}
  {{- $_ := set $env "ETCD_ARCHIVE_KEY_FILE" (include "cairn.archiveKey" $root) }}
  {{- end }}
  {{- include "cairn.jobPod" (dict "root" $root "job" .cronjob "readsAllData" true "env" $env "mounts" $mounts "volumes" $volumes "command" $command) | nindent 2 }}
{{- end }}
{{- end -}}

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
        {{- include "cairn.backupPod" (dict "root" $ "command" (list "cairn" "backup" .cronjob.snapshotsDir (printf "--keep=%v" .cronjob.snapshotHistoryLimit))) | nindent 8 }}
{{- if not .pvc.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  # The backups stay when the release is uninstalled.
  {{- include "cairn.metadata" (dict "root" $ "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
spec:
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $name | default dict }}
  {{- if and $claim (include "cairn.inherited" $ | fromJson) }}
  # Bitnami's chart has other defaults, and Kubernetes allows no change.
  {{- pick $claim.spec "accessModes" "storageClassName" | toYaml | nindent 2 }}
  {{- else }}
  accessModes: {{ toJson .pvc.accessModes }}
  {{- include "cairn.storageClass" (default $.Values.global.defaultStorageClass .pvc.storageClassName) | nindent 2 }}
  {{- end }}
  resources:
    requests:
      storage: {{ .pvc.size }}
{{- if ne (dig "status" "phase" "" $claim) "Bound" }}
{{- $pod := include "cairn.backupPod" (dict "root" $ "command" (list "cairn" "--version")) }}
---
# Many storage classes bind a claim only for a pod, and "helm --wait" waits until it is bound. This job is
# that pod. It is no hook, because hooks run before the claim exists, or after the wait.
apiVersion: batch/v1
kind: Job
metadata:
  # The pod of a job cannot be changed, so another pod gets another name.
  {{- include "cairn.metadata" (dict "root" $ "name" (printf "%s-bind-%s" (include "cairn.fullname" $) (sha256sum $pod | trunc 8))) | nindent 2 }}
spec:
  template:
    {{- $pod | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
