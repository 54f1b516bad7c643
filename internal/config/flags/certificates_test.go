package flags

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAllowedNameIsNeverSplitAtItsComma(t *testing.T) {
	o, err := checkFile(t, "client-transport-security: {allowed-cn: ['Example, Inc', b]}")
	require.NoError(t, err)
	require.Equal(t, []string{"Example, Inc", "b"}, o.Config.ClientTLS.AllowedCNs)

	const advice = "one name or several"
	_, err = checkFile(t, "peer-transport-security: {allowed-cn: 'Example, Inc'}")
	require.ErrorContains(t, err, advice)
	_, err = Parse([]string{"--peer-cert-allowed-cn", "Example, Inc"}, nil, io.Discard)
	require.ErrorContains(t, err, advice)
	_, err = Parse(nil, []string{"ETCD_PEER_CERT_ALLOWED_CN=Example, Inc"}, io.Discard)
	require.ErrorContains(t, err, advice)

	parsed, err := Parse([]string{"--peer-cert-allowed-cn", "a,b"}, nil, io.Discard)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b"}, parsed.Config.PeerTLS.AllowedCNs)
}
