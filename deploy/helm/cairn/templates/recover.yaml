{{- /* The StatefulSet notes the value, so a later upgrade with the same value recovers nothing. */ -}}
{{- $name := include "cairn.fullname" . -}}
{{- $survivor := .Values.recoverFrom | default "" -}}
{{- if and $survivor (not (include "cairn.live" .)) -}}
{{- fail (printf "with \"helm template\", recoverFrom would act at each run. Remove it, and run: kubectl exec -n %s %s -- cairn recover --yes" .Release.Namespace $survivor) -}}
{{- end -}}
{{- $done := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | default dict | dig "metadata" "annotations" "cairn/recovered-from" "" -}}
{{- if and $survivor (ne $survivor $done) -}}
{{- if not (regexMatch (printf "^%s-[0-9]+$" $name) $survivor) -}}
{{- fail (printf "recoverFrom must name the pod that has the data, such as %s-0" $name) -}}
{{- end -}}
{{- /* The command checks its options as a member does, and the user's variables may need the chart's. */ -}}
{{- $env := printf "- {name: MY_POD_NAME, value: %s}\n%s" $survivor (include "cairn.memberEnv" . | replace "$(MY_POD_NAME)" $survivor) -}}
{{- $peerURL := printf "%s://%s.%s:%v" (include "cairn.peerScheme" .) $survivor (include "cairn.domain" .) .Values.containerPorts.peer -}}
{{- $mounts := list -}}
{{- $volumes := list -}}
{{- range $volume, $s := pick (include "cairn.secretNames" . | fromYaml) "peer-certs" "cluster-secret" -}}
{{- $mounts = append $mounts (dict "name" $volume "mountPath" $s.path "readOnly" true) -}}
{{- $volumes = append $volumes (dict "name" $volume "secret" (dict "secretName" $s.secret "defaultMode" 0440)) -}}
{{- end -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" (printf "%s-recover" $name) "annotations" (dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")) | nindent 2 }}
spec:
  backoffLimit: 0
  # It must not go on after Helm has given up.
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ .Release.Name }}
        app.kubernetes.io/component: recover
    spec:
      {{- /* Kubernetes would delete a pod that restarts, and with it the reason of a refusal. */}}
      {{- include "cairn.jobPod" (dict "root" . "job" dict "memberEnv" $env "env" (dict "ETCD_INITIAL_ADVERTISE_PEER_URLS" $peerURL "ETCD_CONFIG_FILE" "") "restartPolicy" "Never" "mounts" $mounts "volumes" $volumes "command" (list "cairn" "recover" "--yes")) | nindent 6 }}
{{- end }}
