// Package kubernetes runs the commands of docs/guide/kubernetes.md beside a real control plane. Use
// ".ci/run namespace".
package kubernetes
