package callstream

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCalls(t *testing.T) {
	var b []byte
	want := []Call{
		{ID: 0, Method: Range, Request: []byte("a")},
		{ID: 300, Method: Txn, Request: []byte{}},
		{ID: 1 << 63, Method: Put, Request: make([]byte, MaxRequest)},
	}
	for _, c := range want {
		b = append(AppendCall(b, c.ID, c.Method, len(c.Request)), c.Request...)
	}
	var got []Call
	require.NoError(t, Calls(b, func(c Call) error { got = append(got, c); return nil }))
	require.Equal(t, want, got)

	enough := errors.New("enough")
	n := 0
	require.Equal(t, enough, Calls(b, func(Call) error { n++; return enough }))
	require.Equal(t, 1, n)
}

func TestAnswers(t *testing.T) {
	b := append(AppendAnswer(nil, 7, 3), "abc"...)
	b = AppendError(b, 300, 14, "no leader")
	b = append(AppendAnswer(b, 8, 200), make([]byte, 200)...)
	var got []Answer
	require.NoError(t, Answers(b, func(a Answer) { got = append(got, a) }))
	require.Equal(t, []Answer{
		{ID: 7, Response: []byte("abc")},
		{ID: 300, Code: 14, Message: "no leader"},
		{ID: 8, Response: make([]byte, 200)},
	}, got)
}

func TestMalformed(t *testing.T) {
	for name, b := range map[string][]byte{
		"cut off":        AppendCall(nil, 1, Put, 10),
		"no method":      {tagElement, 2, tagID, 1},
		"unknown method": AppendCall(nil, 1, methods, 0),
		"no tag":         {0xff},
		"bad varint":     {tagElement, 2, tagID, 0xff},
	} {
		require.Error(t, Calls(b, func(Call) error { return nil }), name)
	}
	// a field of a later version
	b := []byte{5 << 3, 1, tagElement, 6, tagID, 9, tagSecond, Put, 9 << 3, 1}
	require.NoError(t, Calls(b, func(c Call) error {
		require.Equal(t, Call{ID: 9, Method: Put}, c)
		return nil
	}))
}

// FuzzMessages checks that a message that can be read gives the same when it is written again.
func FuzzMessages(f *testing.F) {
	f.Add(append(AppendCall(nil, 1, Put, 3), "abc"...))
	f.Add(AppendError(append(AppendAnswer(nil, 7, 3), "abc"...), 8, 14, "no"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var calls, again []Call
		var out []byte
		if Calls(b, func(c Call) error {
			calls = append(calls, c)
			out = append(AppendCall(out, c.ID, c.Method, len(c.Request)), c.Request...)
			return nil
		}) == nil {
			require.NoError(t, Calls(out, func(c Call) error {
				again = append(again, c)
				return nil
			}))
			require.Len(t, again, len(calls))
			for i, c := range calls {
				require.Equal(t, c.ID, again[i].ID)
				require.Equal(t, c.Method, again[i].Method)
				require.Equal(t, string(c.Request), string(again[i].Request))
			}
		}
		_ = Answers(b, func(a Answer) {
			if len(a.Message)+len(a.Response) > len(b) {
				t.Fatal("an answer is larger than its message")
			}
		})
	})
}
