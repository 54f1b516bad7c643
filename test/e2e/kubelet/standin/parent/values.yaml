etcd:
  enabled: true
  imitate: 8
  image: {repository: bitnami/etcd, tag: "3.5"}
  replicaCount: 3
  prefix: /application # only the parent reads this, and auth.tls
  auth: {rbac: {create: false}, tls: {verify: true}}
  containerSecurityContext: {enabled: false}
  service: {port: 2379}
  extraEnvVars: [{name: ETCD_QUOTA_BACKEND_BYTES, value: "4294967296"}]
