package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestALearnerBesideEtcdIsNotToBePromoted(t *testing.T) {
	const compare = "[cairn ctl check --against http://c --endpoints http://a]"
	for name, c := range map[string]struct {
		voters         string
		guest, damaged bool
		want           string
	}{
		"among cairns":     {voters: survey.Cairn, want: " [cairn member promote 3]"},
		"beside etcd":      {voters: survey.Etcd, guest: true, want: "beside-etcd " + compare},
		"an older release": {voters: survey.Etcd, want: "beside-etcd " + compare},
		"etcd is not asked": {guest: true,
			want: "beside-etcd " + compare},
		"damaged": {voters: survey.Etcd, guest: true, damaged: true,
			want: "damaged [cairn member remove 3 --endpoints http://a]"},
	} {
		t.Run(name, func(t *testing.T) {
			v := healthy()
			v[0].Report.Server, v[1].Report.Server = c.voters, c.voters
			r := v[2].Report
			r.Server, r.Learner, r.Members[2].Learner = survey.Cairn, true, true
			r.Guest, r.Damaged, r.Members[0].URLs = c.guest, c.damaged, []string{"http://a"}
			if c.voters == "" {
				v = v[2:]
			}
			found := Judge(v, now)
			require.Len(t, found, 1)
			require.Equal(t, "learner", found[0].Code)
			require.Equal(t, c.want, fmt.Sprint(found[0].Values["cause"], " ", found[0].Commands))
		})
	}
}
