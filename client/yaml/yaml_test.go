package yaml_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/yaml"
)

func TestNewConfig(t *testing.T) {
	file := filepath.Join(t.TempDir(), "client.yaml")
	for _, tc := range []struct{ text, want string }{
		{"endpoints: [a:1, b:2]\ndial-timeout: 5s\ninsecure-transport: true", ""},
		{"endpoints: [a:1, b:2]\ndial-timeout: 5000000000\ninsecure-skip-tls-verify: true", ""},
		{"dial-timeout: soon", "dial-timeout"},
		{"endpoints: [a:1, b:2]\ndial-timeout: 5s\ninsecure-transport: yes\ncert-file: x", ""},
		{"insecure-transport: perhaps", "insecure-transport"},
		{"cert-file: /nothing\nkey-file: /nothing", "no such file"},
		{"trusted-ca-file: /nothing", "no such file"},
		{"endpoints: [", "yaml"},
	} {
		require.NoError(t, os.WriteFile(file, []byte(tc.text), 0o600))
		cfg, err := yaml.NewConfig(file)
		if tc.want != "" {
			require.ErrorContains(t, err, tc.want)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, []string{"a:1", "b:2"}, cfg.Endpoints)
		require.Equal(t, 5*time.Second, cfg.DialTimeout)
		if cfg.TLS != nil {
			require.True(t, cfg.TLS.InsecureSkipVerify)
		}
	}
}

// FuzzAPasswordStaysAsTyped tries any text in a file. One word without quotes must not change.
func FuzzAPasswordStaysAsTyped(f *testing.F) {
	for _, password := range []string{"2024-01-02", "007", "1e3", "0x1F", "yes", "true", "1_000",
		"12:30", "[a", "a\n<<: {username: b}"} {
		f.Add(password)
	}
	word := regexp.MustCompile(`^[0-9A-Za-z][-+._0-9A-Za-z]*$`)
	null := regexp.MustCompile(`^(null|Null|NULL)$`)
	file := filepath.Join(f.TempDir(), "client.yaml")
	f.Fuzz(func(t *testing.T, password string) {
		text := "insecure-transport: true\npassword: " + password
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		cfg, err := yaml.NewConfig(file)
		if word.MatchString(password) && !null.MatchString(password) {
			require.NoError(t, err)
			require.Equal(t, password, cfg.Password)
		}
	})
}
