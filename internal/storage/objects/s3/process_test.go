//go:build unix

package s3

import (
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
	return noKeys + "AWS_SHARED_CREDENTIALS_FILE=" +
		fileWith(t, "[default]\ncredential_process = "+command+"\n")
}

func keysOfProfile(t *testing.T, variables string) string {
	setVariables(t, variables)
	p, err := newProvider(t.Context())
	require.NoError(t, err)
	v, err := p.Retrieve()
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

func TestWhichCommandRuns(t *testing.T) {
	t.Setenv("PATH", "") // the container image has no shell in it
	program := filepath.Join(t.TempDir(), "keys")
	require.NoError(t, os.WriteFile(program, []byte(`#!/bin/sh
IFS='|'
printf '{"Version": 1, "AccessKeyId": "command[%s]", "SecretAccessKey": "secret"}' "$*"
`), 0o700))
	command := "credential_process = " + program
	night := []string{"AWS_PROFILE=night backup"}
	checkSigners(t, []signerCase{
		{name: "a dotted profile with a command", variables: []string{"AWS_PROFILE=prod.backup"},
			credentials: keysOf("prod"), config: "[profile prod.backup]\n" + command,
			signer: "command[]"},
		{name: "a dotted profile with keys", variables: []string{"AWS_PROFILE=prod.eu"},
			credentials: "[prod]\n" + command + "\n" + keysOf("prod.eu"), signer: "prod.eu"},
		{name: "keys beside a command", credentials: keysOf("default") + command,
			signer: "default"},
		{name: "single quotes", variables: night, config: "[profile 'night backup']\n" + command,
			signer: "command[]"},
		{name: "double quotes", variables: night, config: "[profile \"night backup\"]\n" + command,
			signer: "command[]"},
		{name: "two spaces", variables: []string{"AWS_PROFILE=work"},
			config: "[profile  work]\n" + command + "\n --a=b", signer: "command[--a=b]"},
		{name: "profile default", config: "[profile default]\n" + command, signer: "command[]"},
		{name: "a second line with a value", signer: "command[--role=backup]",
			config: "[default]\n" + command + "\n  --role=backup\nregion = eu-west-1\n" +
				"[profile other]\n" + command + "\n  --role=other\n"},
		{name: "a second line without a value", config: "[default]\n" + command + "\n  --quiet\n",
			signer: "command[--quiet]"},
		{name: "a comment and a backslash between the lines", signer: "command[a|b]",
			config: "[default]\r\n" + command + " # c\r\n  a \\\r\n  b\r\n"},
		{name: "a second line in another profile", signer: "default",
			credentials: keysOf("default") + "[other]\n" + command + "\n  --quiet\n"},
		{name: "all settings are indented", signer: "command[]",
			config: "[default]\n  " + command + "\n  region = eu-west-1\n"},
		{name: "the command of the credentials file wins", signer: "command[b]",
			config: "[default]\n" + command + " a", credentials: "[default]\n" + command + " b"},
		{name: "a role beside a command", config: "[default]\nrole_arn = r\n" + command,
			signer: "r<command[]"},
		{name: "two roles after a command", signer: "b<a+x<command[]",
			config: "[default]\nrole_arn = b\nsource_profile = a\n[profile a]\nrole_arn = a\n" +
				"external_id = x\nsource_profile = c\n[profile c]\n" + command},
		{name: "a missing program", credentials: "[default]\nCREDENTIAL_PROCESS = nothing\n",
			refusal: "credential_process has failed"},
	})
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
	require.Equal(t, now.Add(48*time.Minute), keys.Expires)
	require.Equal(t, "t", keys.SessionToken)
}

func TestAFailedCommandIsNamedWithoutItsSecrets(t *testing.T) {
	const keys = `"AccessKeyId": "i", "SecretAccessKey": "hush"`
	for command, want := range map[string]string{
		`sh -c 'echo hush; echo log in first >&2; exit 3'`: `exit status 3: "log in first"`,
		`echo hush`:                               "must print JSON",
		`echo '{"Version": 2, ` + keys + `}'`:     "Version 2",
		`echo '{"Expiration": "x",` + keys + `}'`: "must print Expiration",
		`echo "hush`:                              "lacks a closing quote",
		`# hush`:                                  "has no complete keys",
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
