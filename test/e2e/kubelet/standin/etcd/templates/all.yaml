{{- define "common.names.fullname" }}{{ .Release.Name }}-etcd{{ end -}}
{{- $name := include "common.names.fullname" . -}}
{{- $early := eq (int .Values.imitate) 8 -}}
{{- $users := .Values.auth.rbac.create -}}
{{- $suffix := printf "%s.svc.cluster.local" .Release.Namespace -}}
{{- $domain := printf "%s-headless.%s" $name $suffix -}}
{{- $labels := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name -}}
{{- if not $early }}{{ $_ := set $labels "app.kubernetes.io/component" "etcd" }}{{ end -}}
{{- $members := list -}}
{{- range until (int .Values.replicaCount) -}}
{{- $members = append $members (printf "%s-%d=http://%s-%d.%s:2380" $name . $name . $domain) -}}
{{- end -}}
{{- if $users }}
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}}
data: {etcd-root-password: {{ randAlphaNum 10 | b64enc }}}
---
{{- end }}
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-jwt-token}
data: {jwt-token.pem: {{ genPrivateKey "rsa" | b64enc }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}}
spec: {minAvailable: 51%, selector: {matchLabels: {{ toJson $labels }}}}
{{- range list "" "-headless" }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}{{ . }}}
spec:
  {{- if . }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{ toJson $labels }}
  ports: [{name: client, port: 2379, targetPort: client}, {name: peer, port: 2380, targetPort: peer}]
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {{ toJson $labels }}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], storageClassName: local, resources: {requests: {storage: 8Gi}}}
  template:
    metadata: {labels: {{ toJson $labels }}}
    spec:
      securityContext: {fsGroup: 1001}
      serviceAccountName: default
      volumes:
        - {name: key, secret: {secretName: {{ $name }}-jwt-token}}
        - {name: password, secret: {secretName: {{ $name }}, optional: true}}
      containers:
        - name: etcd
          image: {{ with .Values.image }}{{ .registry }}/{{ .repository }}:{{ .tag }}{{ end }}
          ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
          readinessProbe: {exec: {command: [/opt/bitnami/scripts/etcd/healthcheck.sh]}, timeoutSeconds: 5}
          {{- if $early }}
          lifecycle: {preStop: {exec: {command: [/opt/bitnami/scripts/etcd/prestop.sh]}}}
          {{- else }}
          resources: {requests: {cpu: 10m, memory: 256Mi}, limits: {cpu: 1, memory: 1Gi}}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /bitnami/etcd}
            - {name: key, mountPath: /opt/bitnami/etcd/certs/token}
            - {name: password, mountPath: /opt/bitnami/etcd/secrets}
          env:
            - {name: BITNAMI_DEBUG, value: "false"}
            - {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ETCD_ON_K8S, value: "yes"}
            - {name: ETCD_NAME, value: $(MY_POD_NAME)}
            - {name: ETCD_DATA_DIR, value: /bitnami/etcd/data}
            - {name: ALLOW_NONE_AUTHENTICATION, value: {{ ternary "no" "yes" $users | quote }}}
            {{- if and $users $early }}
            - {name: ETCD_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: {{ $name }}, key: etcd-root-password}}}
            {{- else if $users }}
            - {name: ETCD_ROOT_PASSWORD_FILE, value: /opt/bitnami/etcd/secrets/etcd-root-password}
            {{- end }}
            - {name: ETCD_AUTH_TOKEN, value: "jwt,priv-key=/opt/bitnami/etcd/certs/token/jwt-token.pem,sign-method=RS256,ttl=1h"}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(MY_POD_NAME).{{ $domain }}:2379,http://{{ $name }}.{{ $suffix }}:2379"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(MY_POD_NAME).{{ $domain }}:2380"}
            {{- if and $early (gt (len $members) 1) }}
            - {name: ETCD_INITIAL_CLUSTER_STATE, value: {{ ternary "new" "existing" .Release.IsInstall }}}
            {{- end }}
            {{- if or (not $early) (gt (len $members) 1) }}
            - {name: ETCD_INITIAL_CLUSTER_TOKEN, value: etcd-cluster-k8s}
            - {name: ETCD_INITIAL_CLUSTER, value: {{ join "," $members | quote }}}
            {{- end }}
            {{- range .Values.extraEnvVars }}
            - {{ toJson . }}
            {{- end }}
{{- if not $early }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}}
spec:
  podSelector: {matchLabels: {{ toJson $labels }}}
  policyTypes: [Ingress, Egress]
  ingress: [{ports: [{port: 2379}, {port: 2380}]}]
  egress: [{}]
{{- end }}
