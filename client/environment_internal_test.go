package client

import (
	"fmt"
	"strings"
	"testing"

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
		}
		require.Contains(t, got, want, given)
	}
}
