package client

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheVariablesGiveAConfig(t *testing.T) {
	for given, want := range map[string]string{
		"":                                       "load the file client.env",
		"ENDPOINTS=a:1,b:1":                      `[a:1 b:1] "" "" ""`,
		"ENDPOINTS=a:1 SPARES_OF=a:1 SPARES=c:1": `[a:1 c:1] `,
		"ENDPOINTS=a:1 SPARES_OF=b:1 SPARES=c:1": `[a:1] `,
		"ENDPOINTS=a:1 USER=u:p:q":               `"u" "p:q" ""`,
		"ENDPOINTS=a:1 USER=u:v PASSWORD=p":      `"u:v" "p" ""`,
		"ENDPOINTS=a:1 USER=u AUTH_JWT_TOKEN=t":  `"" "" "t"`,
		"ENDPOINTS=a:1 USER=u":                   "set ETCDCTL_PASSWORD",
		"ENDPOINTS=a:1 CERT=c":                   "a certificate needs its key",
		"ENDPOINTS=a:1 CACERT=missing.crt":       "missing.crt",

		"ENDPOINTS=a:1 USER=u:":    "set ETCDCTL_PASSWORD",
		"ENDPOINTS=a:1 USER=:p":    "set ETCDCTL_USER",
		"ENDPOINTS=a:1 PASSWORD=p": "set ETCDCTL_USER",

		"ENDPOINTS=a:1":                               "TLS false",
		"ENDPOINTS=a:1 INSECURE_TRANSPORT=false":      "TLS true, unchecked false",
		"ENDPOINTS=a:1 INSECURE_TRANSPORT=no":         "must be true or false",
		"ENDPOINTS=a:1 INSECURE_SKIP_TLS_VERIFY=true": "TLS true, unchecked true",
		"ENDPOINTS=a:1 INSECURE_SKIP_TLS_VERIFY=yes":  "must be true or false",
	} {
		env := map[string]string{}
		for variable := range strings.FieldsSeq(given) {
			name, value, _ := strings.Cut(variable, "=")
			if strings.HasPrefix(name, "SPARES") {
				env["CAIRN_"+name] = value
			} else {
				env["ETCDCTL_"+name] = value
			}
		}
		cfg, err := configFromEnv(func(name string) string { return env[name] })
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %q %q %q", cfg.Endpoints, cfg.Username, cfg.Password, cfg.Token)
			got += fmt.Sprintf(" TLS %v, unchecked %v", cfg.TLS != nil,
				cfg.TLS != nil && cfg.TLS.InsecureSkipVerify)
		}
		assert.Contains(t, got, want, given)
	}
}

func TestConnectFromEnvBeginsWithTLS(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	t.Setenv("ETCDCTL_ENDPOINTS", listener.Addr().String())
	t.Setenv("ETCDCTL_INSECURE_TRANSPORT", "false")
	ctx, cancel := context.WithCancel(t.Context())
	first := make(chan byte, 1)
	go func() {
		defer cancel()
		var b [1]byte
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Read(b[:]) // after an error, the byte is wrong
			_ = conn.Close()
		}
		first <- b[0]
	}()
	_, err = ConnectFromEnv(ctx)
	require.Error(t, err)
	const handshakeOfTLS = 0x16
	require.EqualValues(t, handshakeOfTLS, <-first)
}
