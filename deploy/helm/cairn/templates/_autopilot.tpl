{{/* Not empty if "lookup" sees Kubernetes. It does not in "helm template". */}}
{{- define "cairn.live" -}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}yes{{ end -}}
{{- end -}}

{{- define "cairn.presentReplicas" -}}
{{- lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.fullname" .) | default dict | dig "spec" "replicas" 0 -}}
{{- end -}}

{{/*
The name of the cluster secret that the chart makes, if any. Only a new cluster gets one: members with
and without it cannot talk. Its presence then keeps autopilot on.
*/}}
{{- define "cairn.ownClusterSecret" -}}
{{- $name := include "cairn.fullname" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $secret := printf "%s-autopilot" $name -}}
{{- $new := and .Release.IsInstall (include "cairn.live" .) (ne (toString .Values.autopilot) "false") (eq .Values.initialClusterState "new") (not (lookup "apps/v1" "StatefulSet" $namespace $name)) -}}
{{- range until (int .Values.replicaCount) -}}
{{- $new = and $new (not (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name .))) -}}
{{- end -}}
{{- if or $new (lookup "v1" "Secret" $namespace $secret) }}{{ $secret }}{{ end -}}
{{- end -}}

{{/* The last replicaCount above 0, if the chart has made that secret. */}}
{{- define "cairn.lastSize" -}}
{{- lookup "v1" "Secret" .Release.Namespace (printf "%s-autopilot" (include "cairn.fullname" .)) | default dict | dig "metadata" "annotations" "cairn/members" "0" -}}
{{- end -}}

{{/* As "cairn secret new". Only urlParse turns the digits of the checksum into bytes. */}}
{{- define "cairn.newClusterSecret" -}}
{{- $random := randAlphaNum 32 -}}
{{- $digits := print "cairn-secret-" $random | sha256sum | trunc 8 -}}
{{- $checksum := (regexReplaceAll ".." $digits "%${0}" | print "/x" | urlParse).path | trimPrefix "/x" -}}
cairn-secret-{{ print $random $checksum | b64enc | replace "+" "-" | replace "/" "_" }}
{{- end -}}

{{- define "cairn.clusterSecret" -}}
{{- .Values.auth.clusterSecret.existingSecret | default (include "cairn.ownClusterSecret" .) -}}
{{- end -}}

{{/* Not empty if the members run with autopilot. */}}
{{- define "cairn.autopilot" -}}
{{- $choice := toString .Values.autopilot -}}
{{- if eq $choice "true" -}}
{{- $peer := .Values.auth.peer -}}
{{- if not (or (include "cairn.clusterSecret" .) (and $peer.secureTransport $peer.enableAuthentication (not $peer.useAutoTLS))) -}}
{{- fail "autopilot=true needs auth.clusterSecret.existingSecret, or peer certificates with auth.peer.enableAuthentication. A running cluster first needs the line \"none\" in its secret: see \"Protect a running cluster\" in docs/guide/tls.md" -}}
{{- end -}}
yes
{{- else if ne $choice "false" -}}
{{- include "cairn.ownClusterSecret" . -}}
{{- end -}}
{{- end -}}

{{/* How a member reaches the others. A restore asks them, too, before it fills an empty volume. */}}
{{- define "cairn.peerEnv" -}}
{{- if include "cairn.autopilot" . }}
- name: ETCD_AUTOPILOT
  value: "true"
{{- end }}
{{- with .Values.auth.peer }}
{{- if and .secureTransport .useAutoTLS }}
- name: ETCD_PEER_AUTO_TLS
  value: "true"
{{- else if .secureTransport }}
- name: ETCD_PEER_CERT_FILE
  value: /certs/peer/{{ .certFilename }}
- name: ETCD_PEER_KEY_FILE
  value: /certs/peer/{{ .certKeyFilename }}
{{- if or .enableAuthentication .caFilename }}
- name: ETCD_PEER_TRUSTED_CA_FILE
  value: /certs/peer/{{ .caFilename | default "ca.crt" }}
{{- end }}
{{- if .enableAuthentication }}
- name: ETCD_PEER_CLIENT_CERT_AUTH
  value: "true"
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
The end of the permission to found the cluster. An installation gives it for an hour. An upgrade keeps
the time, or the pods would restart. It never ends with "helm template", which cannot tell the two
apart, or without volumes. An upgrade takes the restore of startFromSnapshot away, so it ends the
permission: the pods would begin without the backup.
*/}}
{{- define "cairn.foundUntil" -}}
{{- $name := include "cairn.fullname" . -}}
{{- if .Values.foundUntil -}}
{{- .Values.foundUntil -}}
{{- else if and .Values.persistence.enabled (include "cairn.live" .) -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | default dict -}}
{{- $ended := "1970-01-01T00:00:00Z" -}}
{{- $until := $ended -}}
{{- range dig "spec" "template" "spec" "containers" list $set -}}
{{- range .env -}}
{{- if eq .name "ETCD_FOUND_UNTIL" }}{{ $until = .value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $unused := not (or (int (include "cairn.presentReplicas" .)) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name))) -}}
{{- if or .Release.IsInstall $unused -}}
{{- $until = dateInZone "2006-01-02T15:04:05Z" (dateModify "1h" now) "UTC" -}}
{{- end -}}
{{- if and .Values.startFromSnapshot.enabled (not .Release.IsInstall) }}{{ $until = $ended }}{{ end -}}
{{- $until -}}
{{- end -}}
{{- end -}}
