// Package options compares how etcd and cairn read flags, variables and configuration files.
package options
