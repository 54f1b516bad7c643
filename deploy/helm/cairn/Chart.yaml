apiVersion: v2
name: cairn
description: A distributed key-value store for every etcd client. The values follow Bitnami's chart of etcd.
type: application
# "make release" sets both versions. Between releases, "make dist" adds the commit.
version: 0.13.0-dev
appVersion: v0.13.0-dev
keywords: [etcd, key-value store, service discovery]
