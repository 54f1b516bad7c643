package process

import (
	"strings"

	"go.etcd.io/etcd/api/v3/version"
)

// claimedVersion is the version of etcd that cairn reports. It follows a patch release of etcd
// when cairn is known to have its repairs.
const claimedVersion = "3.7.5"

// WithCairnsVersion replaces the version of the compared etcd in a text by the one of cairn.
func WithCairnsVersion(text string) string {
	return strings.ReplaceAll(text, version.Version, claimedVersion)
}
