{{/* The key of the archive, for members, backups and restores. */}}
{{- define "cairn.archiveKey" -}}
{{- with .Values.archive -}}
{{- if eq (toString .encrypt) "false" -}}
none
{{- else if .existingSecret -}}
/certs/archive/{{ .keyFilename | default "archive.key" }}
{{- else -}}
{{- fail "the archive needs archive.existingSecret. Run \"cairn archive key archive.key\", keep a copy outside of Kubernetes, and run \"kubectl create secret generic NAME --from-file archive.key\"" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "cairn.archiveKeyMount" -}}
{{- if (.Values.archive).existingSecret }}
- name: archive-key
  mountPath: /certs/archive
  readOnly: true
{{- end }}
{{- end -}}

{{- define "cairn.archiveMounts" -}}
{{- include "cairn.archiveKeyMount" . }}
{{- if (.Values.archive).existingClaim }}
- name: archive
  mountPath: /archive
{{- end }}
{{- end -}}

{{- define "cairn.archiveKeyVolume" -}}
{{- with (.Values.archive).existingSecret }}
- name: archive-key
  secret:
    secretName: {{ . }}
{{- end }}
{{- end -}}

{{- define "cairn.archiveVolumes" -}}
{{- include "cairn.archiveKeyVolume" . }}
{{- with (.Values.archive).existingClaim }}
- name: archive
  persistentVolumeClaim:
    claimName: {{ . }}
{{- end }}
{{- end -}}

{{/* The arguments of "cairn restore" that name the archive and the moment. */}}
{{- define "cairn.archiveSource" -}}
{{- if .Values.startFromSnapshot.enabled }}
{{- fail "choose one of startFromSnapshot and startFromArchive" }}
{{- end }}
{{- with .Values.startFromArchive }}
- {{ .url | quote }}
- --archive-key-file={{ include "cairn.archiveKey" $ }}
{{- if .follow }}
- --follow
{{- with .standbyListen }}
- {{ printf "--standby-listen=%s" . | quote }}
{{- end }}
{{- if .finish }}
- --finish
{{- end }}
{{- else }}
{{- if and .at (gt (int $.Values.replicaCount) 1) (not (regexMatch "^(latest|rev:|entry:|[0-9]{4}-|[0-9]{8}T)" (toString .at))) }}
{{- fail "startFromArchive.at would mean another moment in each pod: give entry:N, or a time with its date" }}
{{- end }}
- {{ printf "--at=%s" (required "startFromArchive needs at, or follow=true" .at) | quote }}
{{- end }}
{{- if ne (toString .bumpRevision) "" }}
- --bump-revision={{ int64 .bumpRevision }}
{{- else if and (not .follow) (gt (int $.Values.replicaCount) 1) }}
{{- fail "all members must restore the same state: set startFromArchive.url to URL/TIMELINE, at to a time or entry:N, and bumpRevision to 1. If that is too little, the restore names the number" }}
{{- end }}
{{- end }}
{{- end -}}
