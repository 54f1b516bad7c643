package dump

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

func TestAFlatFileLoadsAsText(t *testing.T) {
	m := clitest.Start(t, commands)
	const file = "\ufeff{\r\n" + `"/App/tls": "true", "配置/名称": "{\"a\":1}\n", "version": "", ` +
		`"error": "page", "lease": "7"}` + `{"port": "8080"}`
	stdout, stderr := m.Run(0, file, "load -")
	require.Equal(t, "Loaded 6 keys.\n", stdout+stderr)
	require.Equal(t, map[string]string{"/App/tls": "true", "配置/名称": "{\"a\":1}\n", "version": "",
		"error": "page", "lease": "7", "port": "8080"}, m.All())
}

func TestARecordInAListMayHaveAFieldWithASlash(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Run(0, `[{"key": "YQ==", "value": "aGk=", "example.com/owner": "shop"}]`, "load -")
	require.Equal(t, map[string]string{"a": "hi"}, m.All())
}

func TestARecordThatMayBeAFlatFileLoadsWithAWarning(t *testing.T) {
	m := clitest.Start(t, commands)
	_, stderr := m.Run(0, `{"a/b": "", "key": "YQ==", "value": "aGk="}`, "load -")
	require.Contains(t, stderr, `"a/b" looks like a key of a flat file, and was not loaded`)
	require.Equal(t, map[string]string{"a": "hi"}, m.All())
}

func TestAnAmbiguousFlatFileNamesTheCause(t *testing.T) {
	m := clitest.Start(t, commands)
	const encoded = `{"a": "aGk=", "b": "MQ=="}`
	for file, want := range map[string]string{
		encoded:                              "all values look like base64",
		`{"a": "1", "b": 8080}`:              `the value of "b" is not a string: write "8080"`,
		`{"a": null}`:                        `the value of "a" is null`,
		`{"a": "1", "a": "2"}`:               `the key "a" twice`,
		`{"": "1"}`:                          "a key is empty",
		"{\"caf\xe9\": \"1\"}":               "not UTF-8",
		`{"a": "1", "b": {"c": "2"}}`:        "make it flat",
		`{"a": "1", "key": "x"}`:             "is read as one record",
		`{"a": "1", "value": "x"}`:           "is read as one record",
		`{"name": "a"} {"name": "b"}`:        "may be records",
		`[{"name": "a", "text": "1"}]`:       "the key is missing",
		`{"error": "no leader", "code": 14}`: "has failed",
	} {
		_, stderr := m.Run(1, file, "load -")
		require.Contains(t, stderr, want, file)
		require.Empty(t, m.All())
	}

	m.Run(0, encoded, "load - --encoding text")
	require.Equal(t, map[string]string{"a": "aGk=", "b": "MQ=="}, m.All())
	m.Run(0, encoded, "load - --encoding base64 --overwrite")
	require.Equal(t, map[string]string{"a": "hi", "b": "1"}, m.All())
}
