{{- /* The jobs that run before the first pod of Bitnami's chart is replaced. If one fails, Helm stops. */ -}}
{{- $old := include "cairn.inherited" . | fromJson -}}
{{- if and $old.moving $old.spec.replicas -}}
{{- $name := include "cairn.fullname" . -}}

{{- $jobs := list (dict "name" "check" "job" dict "readsAllData" true
  "command" (list "cairn" "migrate" "cluster" "--check")
  "env" (dict "ETCDCTL_DIAL_TIMEOUT" "30s" "TMPDIR" "/tmp")
  "mounts" (list (dict "name" "snapshot" "mountPath" "/tmp"))
  "volumes" (list (dict "name" "snapshot" "emptyDir" dict)))
-}}

{{- range until (int $old.spec.replicas) -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name .) | default dict | dig "spec" dict -}}
{{- if list $old.container $pod.containers | toJson | contains "/prestop.sh" -}}
{{- $jobs = append $jobs (dict "name" (printf "keep-%d" .) "job" dict "node" $pod.nodeName
  "command" (list "cairn" "keep-bitnami-member" "/bitnami/etcd")
  "mounts" (list (dict "name" "data" "mountPath" "/bitnami/etcd"))
  "volumes" (list (dict "name" "data" "persistentVolumeClaim" (dict "claimName" (printf "data-%s-%d" $name .)))))
-}}
{{- end -}}
{{- end -}}

{{- range $weight, $job := $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (dict "root" $ "name" (printf "%s-%s" $name .name) "annotations" (dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-weight" (toString $weight) "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ $.Release.Name }}
        app.kubernetes.io/component: move
        # The network policy is still that of Bitnami's chart.
        {{ $name }}-client: "true"
    spec:
      {{- with .node }}
      # Only this node can mount the volume while the member runs.
      nodeName: {{ . }}
      {{- end }}
      {{- /* The service account of this chart does not exist yet. */}}
      {{- $_ := set $job "serviceAccount" ($old.spec.template.spec.serviceAccountName | default "default") }}
      {{- $_ := set $job "restartPolicy" "Never" }}
      {{- include "cairn.jobPod" (set $job "root" $) | nindent 6 }}
{{- end }}
{{- end }}
