package survey

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAStartWithoutTheArchiveNeedsAQuorumThatDoesNotWait(t *testing.T) {
	const (
		silent   = `null`
		open     = `{"delaySeconds": 0}` // also the report of 0.5.0
		reads    = `{"waits": true}`
		waits    = `{"waits": true, "promotion": {"timeline": "t", "rivals": ["t"]}}`
		ranOn    = `{"promotion": {"timeline": "t", "rivals": ["t"]}}`
		outlived = `{"promotion": {"timeline": "t", "rivals": ["t"], "outlived": true}}`
		earlier  = `{"promotion": {"timeline": "s", "rivals": ["s"], "outlived": true}}`
	)
	for _, c := range []struct {
		voters  int
		reports []string
		refusal string
	}{
		{1, []string{open}, ""},
		{1, []string{open, silent}, ""},
		{2, []string{open, silent}, "m1 cannot tell"},
		{3, []string{open, open, silent}, ""},
		{3, []string{open, open, reads}, ""},
		{3, []string{open, reads, silent}, "m1, m2 cannot tell"},
		{3, []string{open, silent, silent, open, open}, "m1, m2 cannot tell"},
		{3, []string{open, open, waits}, "m2 has read"},
		{3, []string{open, open, open, waits}, "m3 has read"},
		{3, []string{open, ranOn, ranOn}, ""},
		{3, []string{open, waits, outlived}, ""},
		{3, []string{open, waits, earlier}, "m1 has read"},
	} {
		all := make([]ArchiveWitness, len(c.reports))
		for i, report := range c.reports {
			all[i] = ArchiveWitness{Name: fmt.Sprint("m", i), Voter: i < c.voters}
			require.NoError(t, json.Unmarshal([]byte(report), &all[i].Archive))
		}
		err := JudgeStartWithoutArchive(all)
		if c.refusal == "" {
			require.NoError(t, err, c)
		} else {
			require.ErrorContains(t, err, c.refusal, c)
		}
	}
}
