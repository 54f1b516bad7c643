package process

import (
	"strings"

	"go.etcd.io/etcd/api/v3/version"
)

// claimedVersion is the version of etcd that cairn reports. It is a released constant of cairn's Go
// API, so it does not follow the patch releases of etcd.
const claimedVersion = "3.7.3"

// WithCairnsVersion replaces the version of the compared etcd in a text by the one of cairn.
func WithCairnsVersion(text string) string {
	return strings.ReplaceAll(text, version.Version, claimedVersion)
}
