{{- /* Helm renders this file first. Other templates would fail on Bitnami's defaults without a hint. */ -}}
{{- include "cairn.checkBitnami" . -}}
{{- $inherited := include "cairn.inherited" . | fromJson -}}
{{- $unchangedEnv := include "cairn.unchangedEnv" . -}}
{{- $annotations := dict -}}
{{- if not $unchangedEnv }}{{ $_ := set $annotations "cairn/unique-variables" "true" }}{{ end -}}
{{- with .Values.recoverFrom }}{{ $_ := set $annotations "cairn/recovered-from" . }}{{ end -}}
{{- if $inherited }}{{ $_ := set $annotations "cairn/moved-from" "bitnami" }}{{ end -}}
{{- $fullname := include "cairn.fullname" . -}}
{{- $ports := .Values.containerPorts -}}
{{- $auth := .Values.auth -}}
{{- $autopilot := include "cairn.autopilot" . -}}
{{- /* Commands such as "cairn undo" need /tmp, and the root file system is read-only. */ -}}
{{- $tmp := true -}}
{{- range tpl (toYaml (.Values.extraVolumeMounts | default list)) . | fromYamlArray -}}
{{- if eq (clean .mountPath) "/tmp" }}{{ $tmp = false }}{{ end -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "cairn.metadata" (dict "root" . "name" $fullname "annotations" $annotations) | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $fullname }}-headless
  # The first members of a cluster wait for each other.
  podManagementPolicy: {{ .Values.podManagementPolicy }}
  updateStrategy:
    {{- toYaml .Values.updateStrategy | nindent 4 }}
    {{- if and (or .Values.foundUntil (include "cairn.replays" .)) (eq (toJson .Values.updateStrategy) "{\"type\":\"RollingUpdate\"}") }}
    # Without it, a pod that you delete during an upgrade can come back with its old values.
    rollingUpdate:
      partition: 0
    {{- end }}
  {{- with .Values.persistentVolumeClaimRetentionPolicy }}
  {{- if .enabled }}
  persistentVolumeClaimRetentionPolicy:
    whenScaled: {{ .whenScaled }}
    whenDeleted: {{ .whenDeleted }}
  {{- end }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "cairn.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "cairn.selector" . | fromYaml) .Values.podLabels .Values.commonLabels (dict "app.kubernetes.io/component" "etcd") | toYaml | nindent 8 }}
      {{- with merge (dict) .Values.podAnnotations (ternary .Values.metrics.podAnnotations (dict) .Values.metrics.enabled) }}
      annotations:
        {{- tpl (toYaml .) $ | nindent 8 }}
      {{- end }}
    spec:
      {{- include "cairn.pullSecrets" . | nindent 6 }}
      serviceAccountName: {{ include "cairn.serviceAccount" . }}
      automountServiceAccountToken: {{ .Values.serviceAccount.automountServiceAccountToken }}
      # Variables with the addresses of all services would be taken for options of the server.
      enableServiceLinks: false
      {{- include "cairn.securityContext" .Values.podSecurityContext | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 30 }}
      {{- range $key := list "priorityClassName" "schedulerName" "runtimeClassName" "hostAliases" "nodeSelector" "tolerations" }}
      {{- with index $.Values $key }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- tpl (toYaml .) $ | nindent 8 }}
      {{- end }}
      {{- if .Values.affinity }}
      affinity:
        {{- tpl (toYaml .Values.affinity) . | nindent 8 }}
      {{- else if .Values.podAntiAffinityPreset }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "cairn.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "cairn.selector" . | nindent 20 }}
          {{- end }}
      {{- end }}
      {{- /* Only an installation restores. The next upgrade of the release removes this container. */}}
      {{- $restores := and .Values.startFromSnapshot.enabled .Release.IsInstall }}
      {{- $replays := include "cairn.replays" . }}
      {{- if or .Values.initContainers $restores $replays }}
      initContainers:
        {{- with .Values.initContainers }}
        {{- tpl (toYaml .) $ | nindent 8 }}
        {{- end }}
        {{- if or $restores $replays }}
        - name: restore
          image: {{ include "cairn.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- include "cairn.securityContext" .Values.containerSecurityContext | nindent 10 }}
          env:
            {{- include "cairn.joinEnv" (list (include "cairn.podEnv" .) (include "cairn.restoreEnv" .) (include "cairn.extraEnv" .)) | indent 12 }}
          command:
            - cairn
            - restore
            {{- if $replays }}
            {{- include "cairn.archiveSource" . | nindent 12 }}
            {{- else }}
            - /snapshot/{{ required "startFromSnapshot needs snapshotFilename" .Values.startFromSnapshot.snapshotFilename }}
            {{- if (.Values.archive).existingSecret }}
            - --archive-key-file={{ include "cairn.archiveKey" . }}
            {{- end }}
            {{- end }}
            - --if-empty
            - --data-dir=/bitnami/etcd/data
            - --name=$(MY_POD_NAME)
            - --initial-cluster={{ include "cairn.initialCluster" . }}
            - --initial-cluster-token={{ .Values.initialClusterToken }}
            - --initial-advertise-peer-urls={{ include "cairn.peerScheme" . }}://$(MY_POD_NAME).{{ include "cairn.domain" . }}:{{ $ports.peer }}
          {{- include "cairn.memberSettings" . | indent 10 }}
          volumeMounts:
            - name: data
              mountPath: /bitnami/etcd
            {{- if $autopilot }}
            {{- include "cairn.secretMounts" . | nindent 12 }}
            {{- end }}
            {{- if $replays }}
            {{- include "cairn.archiveMounts" . | nindent 12 }}
            {{- else }}
            - name: snapshot
              mountPath: /snapshot
              readOnly: true
            {{- include "cairn.archiveKeyMount" . | nindent 12 }}
            {{- end }}
            {{- range tpl (toYaml (.Values.extraVolumeMounts | default list)) . | fromYamlArray }}
            {{- if or $replays (ne (clean .mountPath) "/snapshot") }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
        {{- end }}
      {{- end }}
      containers:
        - name: etcd
          image: {{ include "cairn.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- include "cairn.securityContext" .Values.containerSecurityContext | nindent 10 }}
          command: {{ .Values.command | default (list "cairn") | toJson }}
          {{- with .Values.args }}
          args: {{ toJson . }}
          {{- end }}
          env:
            {{- $unchangedEnv | default (include "cairn.containerEnv" .) | indent 12 }}
          ports:
            - name: client
              containerPort: {{ $ports.client }}
            - name: peer
              containerPort: {{ $ports.peer }}
            - name: metrics
              containerPort: {{ $ports.metrics }}
          {{- range $probe, $path := dict "startupProbe" "livez" "livenessProbe" "livez" "readinessProbe" "readyz" }}
          {{- $custom := index $.Values (printf "custom%s" (title $probe)) }}
          {{- $values := index $.Values $probe }}
          {{- if $custom }}
          {{ $probe }}:
            {{- toYaml $custom | nindent 12 }}
          {{- else if $values.enabled }}
          {{- include "cairn.checkProbePort" $ }}
          {{ $probe }}:
            httpGet:
              path: /{{ $path }}
              port: metrics
            {{- omit $values "enabled" | toYaml | nindent 12 }}
          {{- end }}
          {{- end }}
          {{- with include "cairn.lifecycle" . | fromYaml }}
          lifecycle:
            {{- tpl (toYaml .) $ | nindent 12 }}
          {{- end }}
          {{- include "cairn.memberSettings" . | indent 10 }}
          volumeMounts:
            - name: data
              mountPath: /bitnami/etcd
            {{- include "cairn.secretMounts" . | nindent 12 }}
            {{- include "cairn.archiveMounts" . | nindent 12 }}
            {{- if $auth.rbac.create }}
            - name: cairn-root-password
              mountPath: /certs/root
              readOnly: true
            {{- end }}
            {{- if $tmp }}
            # An emptyDir would make "kubectl drain" refuse the node.
            - name: data
              mountPath: /tmp
              subPath: tmp
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- tpl (toYaml .) $ | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- tpl (toYaml .) $ | nindent 8 }}
        {{- end }}
      volumes:
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- if $restores }}
        - name: snapshot
          persistentVolumeClaim:
            claimName: {{ required "startFromSnapshot needs existingClaim" .Values.startFromSnapshot.existingClaim }}
        {{- end }}
        {{- include "cairn.secretVolumes" . | nindent 8 }}
        {{- include "cairn.archiveVolumes" . | nindent 8 }}
        {{- if $auth.rbac.create }}
        # Once authentication is on, a pod has to start without the secret.
        - name: cairn-root-password
          secret:
            secretName: {{ include "cairn.rootSecret" . }}
            optional: true
            items:
              - key: {{ $auth.rbac.existingSecretPasswordKey | default "etcd-root-password" }}
                path: password
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- tpl (toYaml .) $ | nindent 8 }}
        {{- end }}
  {{- with .Values.persistence }}
  {{- if and .enabled $inherited }}
  # Kubernetes allows no change here, and Bitnami's chart has more values that lead to it.
  volumeClaimTemplates:
    {{- range $inherited.spec.volumeClaimTemplates }}
    - {{ dict "metadata" (pick .metadata "name" "labels" "annotations") "spec" .spec | toJson }}
    {{- end }}
  {{- else if .enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- with .labels }}
        labels:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .annotations }}
        annotations:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{ toJson .accessModes }}
        resources:
          requests:
            storage: {{ .size }}
        {{- include "cairn.storageClass" (default $.Values.global.defaultStorageClass .storageClass) | nindent 8 }}
        {{- with .selector }}
        selector:
          {{- toYaml . | nindent 10 }}
        {{- end }}
  {{- end }}
  {{- end }}
