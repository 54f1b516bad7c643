package words

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachShellQuotesTheSameCommand(t *testing.T) {
	c := Cairn("dump", "", "--endpoints", "a:1,b:2", "--cacert=ann's ca.pem", "--user=", "-a.b")
	c.Output = "my keys.jsonl"
	require.Equal(t, `cairn dump '' --endpoints a:1,b:2 --cacert='ann'\''s ca.pem' --user= -a.b `+
		`> 'my keys.jsonl'`, POSIX.Command(c))
	require.Equal(t, `cairn dump "" --endpoints "a:1,b:2" --cacert="ann's ca.pem" --user= "-a.b" `+
		`> "my keys.jsonl"`, Windows.Command(c))
}

func TestAWordThatOnlyBeginsLikeAFlagIsQuoted(t *testing.T) {
	require.Equal(t, `cairn '--a; b' '>'`, POSIX.Command(Cairn("--a; b", ">")))
}

func TestMoreArgumentsChangeNoOtherCommand(t *testing.T) {
	base := Command{Words: append(make([]string, 0, 8), "cairn")}
	first, second := base.With("a"), base.With("b")
	text, err := json.Marshal([]Command{base, first, second})
	require.NoError(t, err)
	require.JSONEq(t, `["cairn", "cairn a", "cairn b"]`, string(text))
}
