{{/*
Parent charts such as APISIX's find root's secret with this template of Bitnami's library.

All charts of a release share their templates, and Helm takes the definition with the shortest path.
This file lies deep, so that the library of another subchart wins.
*/}}
{{- define "common.names.fullname" -}}
{{- include "cairn.fullname" . -}}
{{- end -}}
