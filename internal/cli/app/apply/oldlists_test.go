package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
)

func TestOnlyTheItemsThatContinueAListAreCutOff(t *testing.T) {
	isCutOff := map[string]bool{"app/ports/0": false, "app/ports/1": true, "app/ports/2/x": true,
		"app/ports/443": false, "app/ports/1.bak": false, "app/other/1": false}
	var inFiles lists
	inFiles.add("app/ports/", list{items: 1})
	old, err := readOldLists(inFiles, "app/",
		bulk.StreamOf(func(each func(*client.KeyValue) error) error {
			for key := range isCutOff {
				require.NoError(t, each(&client.KeyValue{Key: []byte(key)}))
			}
			return nil
		}))
	require.NoError(t, err)
	for key, want := range isCutOff {
		require.Equal(t, want, old.isCutOff(key), key)
	}
}
