{{- $fullname := include "cairn.fullname" . -}}
{{- if and .Values.pdb.create (gt (int .Values.replicaCount) 2) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" $fullname) | nindent 2 }}
spec:
  {{- if .Values.pdb.minAvailable }}
  minAvailable: {{ .Values.pdb.minAvailable }}
  {{- else }}
  maxUnavailable: {{ .Values.pdb.maxUnavailable | default 1 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "cairn.selector" . | nindent 6 }}
---
{{- end }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" $fullname) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "cairn.selector" . | nindent 6 }}
  {{- if eq (toJson (include "cairn.inheritedPolicy" . | fromJson).egress) "[{}]" }}
  # Without this rule of the old policy, another one could cut the members off.
  policyTypes: [Ingress, Egress]
  egress: [{}]
  {{- else }}
  policyTypes: [Ingress]
  {{- end }}
  ingress:
    # Only members and the job of recoverFrom reach the peer port: it can change all data.
    - ports:
        - port: peer
      from:
        - podSelector:
            matchLabels:
              {{- include "cairn.selector" . | nindent 14 }}
        - podSelector:
            matchLabels:
              app.kubernetes.io/instance: {{ .Release.Name }}
              app.kubernetes.io/component: recover
    - ports:
        - port: metrics
    - ports:
        - port: client
      {{- if not .Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels:
              {{ $fullname }}-client: "true"
        - podSelector:
            matchLabels:
              app.kubernetes.io/instance: {{ .Release.Name }}
        {{- if include "cairn.inherited" . | fromJson }}
            # Bitnami's policy does not admit the other pods of a parent chart.
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: In, values: [auth, recover, shrink, snapshotter]}
        - podSelector:
            matchLabels:
              {{- include "cairn.selector" . | nindent 14 }}
        {{- end }}
      {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- tpl (toYaml .) $ | nindent 4 }}
    {{- end }}
---
{{- end }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" (include "cairn.serviceAccount" .) "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- range .Values.extraDeploy }}
---
{{ tpl (ternary . (toYaml .) (kindIs "string" .)) $ }}
{{- end }}
