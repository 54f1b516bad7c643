// Package kubernetes runs the commands of docs/guide/undo-namespace.md beside a real control plane.
// Use ".ci/run namespace".
package kubernetes
