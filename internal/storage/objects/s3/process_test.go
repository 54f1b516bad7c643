//go:build unix

package s3

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// keyProgram writes a program whose secret key is its arguments, and whose key ID counts its runs.
func keyProgram(t *testing.T, name, moreJSON string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(`#!/bin/sh
echo >>"$0.runs"
IFS='|'
printf '{"Version": 1, "AccessKeyId": "run%d", "SecretAccessKey": "[%s]"`+moreJSON+`}' \
	$(($(wc -l <"$0.runs"))) "$*"
`), 0o700))
	return path
}

func withCommand(t *testing.T, command string) string {
	return "AWS_ACCESS_KEY_ID= AWS_SHARED_CREDENTIALS_FILE=" +
		fileWith(t, "[default]\ncredential_process = "+command+"\n")
}

func keysOfProfile(t *testing.T, variables string) string {
	setVariables(t, variables)
	c, err := readCredentialsFile()
	require.NoError(t, err)
	if c == nil {
		return "none"
	}
	v, err := c.GetWithContext(nil)
	require.NoError(t, err)
	return v.SecretAccessKey
}

func TestTheCommandOfAProfileIsSplitByAmazonsRules(t *testing.T) {
	plain, spaced := keyProgram(t, "keys", ""), keyProgram(t, "my keys", "")
	for command, want := range map[string]string{
		plain:                              "[]",
		`"` + spaced + `"`:                 "[]",
		`"` + spaced + `" a "b c"`:         "[a|b c]",
		plain + ` --name='a # b' c;d $X ~`: "[--name=a # b|c;d|$X|~]",
		plain + ` a\ b "" # a comment`:     "[a b|]",
		`"` + plain + ` a b"`:              "[a|b]",
	} {
		require.Equal(t, want, keysOfProfile(t, withCommand(t, command)), command)
	}

	words, err := splitCommand(`"C:\My Tools\keys.cmd" C:\a`, false)
	require.NoError(t, err)
	require.Equal(t, []string{`C:\My Tools\keys.cmd`, `C:\a`}, words)
}

func TestWhereAProfileFindsItsKeys(t *testing.T) {
	command := "credential_process = " + keyProgram(t, "keys", "")
	const keys = "[default]\naws_access_key_id=i\naws_secret_access_key=static\n"
	static, both := fileWith(t, keys), fileWith(t, keys+command+" own")
	config := " AWS_CONFIG_FILE=" + fileWith(t, fmt.Sprintf("[default]\n%s default\n"+
		"[profile work]\ns3 =\n  max_queue_size = 1\n%[1]s work\n"+
		"[profile role]\nrole_arn = a\n%[1]s role\n", command))
	for variables, want := range map[string]string{
		"AWS_SHARED_CREDENTIALS_FILE=" + both:                                "[own]",
		"AWS_PROFILE=default AWS_SHARED_CREDENTIALS_FILE=" + static + config: "static",
		"AWS_PROFILE=work" + config:                                          "[work]",
		"AWS_PROFILE=default" + config:                                       "[default]",
		"AWS_PROFILE=role" + config:                                          "none",
		config:                                                               "none",
	} {
		require.Equal(t, want, keysOfProfile(t, variables), variables)
	}
}

func TestTheCommandRunsAgainOnlyForKeysThatHaveEnded(t *testing.T) {
	const ok = http.StatusNoContent
	for _, c := range []struct {
		name, moreJSON string
		status         int
		code, want     string
	}{
		{"no expiration", "", ok, "", "run1"},
		{"a late expiration", `, "Expiration": "2100-01-01T00:00:00+0100"`, ok, "", "run1"},
		{"expired", `, "Expiration": "2001-01-01T00:00:00Z"`, ok, "", "run3"},
		{"revoked", "", http.StatusForbidden, "InvalidAccessKeyId", "run2"},
		{"a token that has ended", "", http.StatusBadRequest, "TokenRefreshRequired", "run2"},
		{"a store that names no reason", "", http.StatusForbidden, "AccessDenied", "run2"},
		{"a store with its own code", "", http.StatusUnauthorized, "Unauthorized", "run2"},
		{"another fault", "", http.StatusNotFound, "NoSuchBucket", "run1"},
	} {
		var signature string
		s := offline(t, withCommand(t, keyProgram(t, "keys", c.moreJSON)),
			func(r *http.Request) *http.Response {
				signature = r.Header.Get("Authorization")
				return response(c.status, c.code)
			})
		for range 2 {
			_ = s.Delete(t.Context(), "name") // only the signature matters
		}
		require.Contains(t, signature, "Credential="+c.want+"/", c.name)
	}
}

func TestKeysAreRenewedBeforeTheyExpire(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	keys, err := parseProcessOutput([]byte(`{"Version": 1, "AccessKeyId": "i", "SecretAccessKey":
		"s", "SessionToken": "t", "Expiration": "2030-01-01T01:00:00Z"}`), now)
	require.NoError(t, err)
	require.Equal(t, now.Add(48*time.Minute), keys.renewal)
	require.Equal(t, "t", keys.value.SessionToken)
}

func TestAFailedCommandIsNamedWithoutItsSecrets(t *testing.T) {
	const keys = `"AccessKeyId": "i", "SecretAccessKey": "hush"`
	for command, want := range map[string]string{
		`sh -c 'echo hush; echo log in first >&2; exit 3'`: `exit status 3: "log in first"`,
		`echo hush`:                               "must print JSON",
		`echo '{"Version": 2, ` + keys + `}'`:     "Version 2",
		`echo '{"Expiration": "x",` + keys + `}'`: "must print Expiration",
		`echo "hush`:                              "lacks a closing quote",
		`# hush`:                                  "names no program",
	} {
		setVariables(t, withCommand(t, command))
		_, err := Open(objects.Location{Bucket: "bucket"})
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hush")
	}
}

// FuzzSplitCommand checks that the words of a command come back from their quoted form.
func FuzzSplitCommand(f *testing.F) {
	f.Add(`"/a b/c" d\ e 'f"' "" # g`)
	f.Fuzz(func(t *testing.T, command string) {
		words, err := splitCommand(command, true)
		if err != nil {
			return
		}
		quoted := ""
		for _, word := range words {
			quoted += ` '` + strings.ReplaceAll(word, `'`, `'\''`) + `'`
		}
		again, err := splitCommand(quoted, true)
		require.NoError(t, err)
		require.Equal(t, words, again)
	})
}
