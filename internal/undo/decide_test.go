package undo

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
)

func TestDecisionsForKeysWithALease(t *testing.T) {
	kv := func(key, value string, lease int64) *client.KeyValue {
		return &client.KeyValue{Key: []byte(key), Value: []byte(value), Lease: lease}
	}
	for name, c := range map[string]struct {
		difference
		unnamed, named Reason
		lease          int64
	}{
		"held lock":     {difference{now: kv("l/1f", "", 31)}, Lock, "", 31},
		"released lock": {difference{old: kv("l/31", "", 31)}, Lock, "", 31},
		"proclaimed":    {difference{old: kv("e/7", "a", 7), now: kv("e/7", "b", 7)}, Lock, "", 7},
		"reader":        {difference{old: kv("l/read/1234567890123456789", "", 7)}, Lock, "", 7},
		"instance":      {difference{old: kv("s/7", "a:80", 7)}, Instance, "", 7},
		"no instance":   {difference{old: kv("s/7", "a:80", 0)}, "", "", 0},
		"an address":    {difference{old: kv("s/a", `{"addr":"a"}`, 7)}, "", "", 7},
		"data":          {difference{old: kv("k", "a", 7)}, "", "", 7},
		"expired": {difference{old: kv("k", "", 7), leaseEnded: true},
			LeaseEnded, LeaseEnded, 7},
		"other lock":  {difference{now: kv("k", "a", 7)}, Leased, "", 7},
		"next holder": {difference{old: kv("k", "a", 7), now: kv("k", "b", 8)}, Leased, "", 8},
		"got a lease": {difference{old: kv("k", "a", 0), now: kv("k", "b", 8)}, Leased, "", 8},
		"only a lease": {difference{old: kv("k", "a", 0), now: kv("k", "a", 8)},
			Leased, Leased, 8},
		"lost a lease": {difference{old: kv("k", "a", 7), now: kv("k", "b", 0)}, "", "", 7},
	} {
		choice := Choice{Changed: true, Created: true}
		require.Equal(t, c.unnamed, choice.decide(c.difference).Left, name)
		choice.Named = func(string) bool { return true }
		step := choice.decide(c.difference)
		require.Equal(t, c.named, step.Left, name)
		require.Equal(t, c.lease, step.write().Lease, name)
	}
}

func TestAWriteAfterThePreviewStays(t *testing.T) {
	d := difference{now: &client.KeyValue{Key: []byte("k"), ModRevision: 6}}
	require.Equal(t, ChangedLater, Choice{Created: true, SeenAt: 5}.decide(d).Left)
	require.Empty(t, Choice{Created: true, SeenAt: 6}.decide(d).Left)
}

func TestAKeyWithAnotherLeaseDiffers(t *testing.T) {
	kv := func(lease int64) *client.KeyValue { return &client.KeyValue{Lease: lease} }
	require.True(t, difference{old: kv(7), now: kv(7)}.isEmpty())
	require.False(t, difference{old: kv(7), now: kv(0)}.isEmpty())
}

func TestOnlyAPreviewAllowsToDeleteWhatMayBeATask(t *testing.T) {
	d := difference{now: &client.KeyValue{Key: []byte("q/1123456789012345678")}, noTask: true}
	require.Equal(t, NoSetting, Choice{Created: true, Unseen: true}.decide(d).Left)
	require.Empty(t, Choice{Created: true}.decide(d).Left)

	span, err := ParseRevisions("5-9")
	require.NoError(t, err)
	require.Equal(t, NoSetting, Choice{Revisions: span, Unseen: true}.decide(d).Left)
	require.Empty(t, Choice{Revisions: span}.decide(d).Left)
}
