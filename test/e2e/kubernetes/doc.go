// Package kubernetes runs the commands of the guides on undo in Kubernetes beside a control plane,
// and takes back seeded mistakes of kubectl. Use ".ci/run recovery".
package kubernetes
