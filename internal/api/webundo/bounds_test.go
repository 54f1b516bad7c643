package webundo

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo"
)

func TestAPreviewIsBoundedAndFitsIntoARequest(t *testing.T) {
	kv := &client.KeyValue{Value: make([]byte, 1<<20)}
	for keyBytes, steps := range map[int]int{1: maxSteps, 208: maxSteps, 1 << 20: 2} {
		var p preview
		var q request
		s := undo.Step{Key: strings.Repeat("k", keyBytes), Old: kv, Now: kv}
		for range steps {
			require.NoError(t, p.add(s))
			q.Keys = append(q.Keys, []byte(s.Key))
		}
		require.ErrorIs(t, p.add(s), errTooLarge)
		text, err := json.Marshal(p)
		require.NoError(t, err)
		require.Less(t, len(text), 8<<20)
		require.Equal(t, 1<<20, p.Steps[steps-1].Old.Size)

		text, err = json.Marshal(q)
		require.NoError(t, err)
		_, err = readRequest(bytes.NewReader(text))
		require.NoError(t, err)
	}
}

func TestLargeRequestsAreRefused(t *testing.T) {
	for _, body := range []string{
		`{"prefix":"` + strings.Repeat("A", maxBody) + `"}`,
		`{"keys":[` + strings.Repeat(`"",`, maxCommas+1) + `""]}`,
	} {
		_, err := readRequest(strings.NewReader(body))
		require.ErrorContains(t, err, "too large")
	}
}

func FuzzReadRequest(f *testing.F) {
	f.Add(`{"prefix":"YQ==","revisions":"5-9,12","seen":13,"named":["YQ=="]}`)
	f.Add(`{"at":3,"depth":99}`)
	f.Fuzz(func(t *testing.T, body string) {
		q, err := readRequest(strings.NewReader(body))
		if err != nil {
			return
		}
		require.GreaterOrEqual(t, q.At, int64(0))
		require.Positive(t, int64(firstSearch)<<(2*q.Depth))
		require.Equal(t, q.Revisions != "", q.choice().Revisions.Has(q.At+1))
	})
}

func TestAnObjectWithTooManyFieldsIsNotShown(t *testing.T) {
	for items, want := range map[int]bool{1000: false, maxYAMLLines: true} {
		value := `{"apiVersion":"v1","kind":"A","metadata":{},"a":[` + strings.Repeat("0,", items)
		out, err := decode(t.Context(), nil, &request{After: []byte(value + "0]}")})
		require.NoError(t, err)
		require.Equal(t, want, out.(decoded).TooLarge)
		require.Equal(t, want, out.(decoded).After == "")
	}
}
