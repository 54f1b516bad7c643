{{/* The specification of a pod that runs one command as a client of the cluster. */}}
{{- define "cairn.jobPod" -}}
{{- $ := .root -}}
{{- $job := .job -}}
{{- include "cairn.pullSecrets" $ }}
serviceAccountName: {{ include "cairn.serviceAccount" $ }}
automountServiceAccountToken: false
enableServiceLinks: false
restartPolicy: OnFailure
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
      - name: ETCDCTL_ENDPOINTS
        value: {{ include "cairn.clientScheme" $ }}://{{ include "cairn.fullname" $ }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:{{ $.Values.service.ports.client }}
      {{- include "cairn.clientEnv" $ | nindent 6 }}
      {{- if $.Values.auth.rbac.create }}
      {{- include "cairn.rootPasswordEnv" $ | nindent 6 }}
      {{- end }}
      {{- with .env }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- with .job.resources }}
    resources:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    volumeMounts:
      {{- if include "cairn.needsClientCerts" $ }}
      - name: client-certs
        mountPath: /certs/client
        readOnly: true
      {{- end }}
      {{- with .mounts }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
volumes:
  {{- if include "cairn.needsClientCerts" $ }}
  - name: client-certs
    secret:
      secretName: {{ $.Values.auth.client.existingSecret }}
      defaultMode: 0440
  {{- end }}
  {{- with .volumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{- define "cairn.rootPasswordEnv" -}}
- name: ETCD_ROOT_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "cairn.rootSecret" . }}
      key: {{ .Values.auth.rbac.existingSecretPasswordKey | default "etcd-root-password" }}
{{- end -}}
