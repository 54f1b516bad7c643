apiVersion: v1
kind: ConfigMap
metadata: {name: application}
data:
  secret: {{ include "common.names.fullname" .Subcharts.etcd }}
