package server

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
)

func TestAStrangerJoinsOnlyWhereEachClientMayAddAMember(t *testing.T) {
	withTLS := tlsSources{clients: &tlsfiles.Source{}}
	for name, c := range map[string]struct {
		tls      tlsSources
		caFile   string
		hasUsers bool
		want     bool
	}{
		"no protection":            {want: true},
		"TLS for all":              {tls: withTLS, want: true},
		"a CA, but no TLS":         {caFile: "ca.pem", want: true},
		"certificates for clients": {tls: withTLS, caFile: "ca.pem"},
		"users":                    {hasUsers: true},
	} {
		proof := &peerProof{
			cfg:      &config.Config{ClientTLS: config.TLSConfig{TrustedCAFile: c.caFile}},
			tls:      c.tls,
			hasUsers: func() bool { return c.hasUsers },
		}
		require.Equal(t, c.want, proof.mayJoin(&http.Request{}), name)
	}
}
