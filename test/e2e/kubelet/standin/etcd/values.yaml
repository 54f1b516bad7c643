# The version of Bitnami's chart to imitate: 8 or 12.
imitate: 12
image: {registry: registry.test, repository: bitnami/etcd, tag: "3.6"}
replicaCount: 1
auth: {rbac: {create: true}}
diagnosticMode: {enabled: false}
