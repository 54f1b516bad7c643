// Package kubernetes runs the commands of docs/guide/undo-kubernetes.md beside a control plane.
// Use ".ci/run namespace".
package kubernetes
