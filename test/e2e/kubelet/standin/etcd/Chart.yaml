apiVersion: v2
name: etcd
description: A stand-in for Bitnami's chart, with the names, labels, paths and variables that a move meets.
version: 1.0.0
