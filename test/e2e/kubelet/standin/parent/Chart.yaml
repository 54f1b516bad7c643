apiVersion: v2
name: parent
description: A stand-in for a chart that has Bitnami's as a subchart, as those of APISIX and Milvus do.
version: 1.0.0
