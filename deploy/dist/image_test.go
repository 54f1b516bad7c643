package main

import (
	"os"
	"testing"
	"time"

	"github.com/coreos/go-semver/semver"
	"github.com/stretchr/testify/require"
)

func TestTheVersionOfEtcdIsFound(t *testing.T) {
	text, err := os.ReadFile("../../" + versionFile)
	require.NoError(t, err)
	require.True(t, versionConstant.Match(text), "change versionFile")
}

// kubeadm skips an upgrade to a lower tag.
func TestEtcdTagsGrow(t *testing.T) {
	last := semver.New("3.7.3-0")
	for _, version := range []string{"v0.0.0-20261229084000-012345678901+dirty",
		"v0.0.0-20261230084000-012345678901", "v0.1.0-rc.1", "v0.1.0",
		packageVersion("0.9.0-dev", "f12345678901-dirty", time.Unix(1, 0)),
		packageVersion("0.9.0-dev", "012345678901", time.Unix(2, 0)),
		packageVersion("0.9.0", "012345678901", time.Unix(3, 0)), "v0.10.0"} {
		tag := (&release{version: version, etcd: "3.7.3"}).etcdTag()
		require.Regexp(t, `^3\.7\.3-[\w.-]{1,120}$`, tag)
		next, err := semver.NewVersion(tag)
		require.NoError(t, err)
		require.True(t, last.LessThan(*next), "%s is not below %s", last, next)
		last = next
	}
}
