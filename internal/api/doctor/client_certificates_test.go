package doctor

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

// shown returns a certificate with times that count from now.
func shown(host string, begins, at, ends time.Duration) ClientCertificate {
	return ClientCertificate{Name: "shop", Host: host, Begins: now.Add(begins), Shown: now.Add(at),
		Ends: now.Add(ends)}
}

func TestWhichClientCertificatesEndSoon(t *testing.T) {
	old, renewed := shown("a", -360*day, -time.Hour, 5*day), shown("a", 0, 0, 365*day)
	for why, c := range map[string]struct {
		seen []ClientCertificate
		want string // the hosts
	}{
		"it lasts":                     {[]ClientCertificate{shown("a", -day, 0, 31*day)}, ""},
		"a new one for a month":        {[]ClientCertificate{shown("a", -day, 0, 29*day)}, ""},
		"it ends soon":                 {[]ClientCertificate{old, old}, "a"},
		"its connection is old":        {[]ClientCertificate{shown("a", -360*day, -99*day, day)}, "a"},
		"another member has a new one": {[]ClientCertificate{old, renewed}, ""},
		"another machine has the old one": {
			[]ClientCertificate{old, renewed, shown("b", -360*day, -time.Hour, 5*day)}, "b"},
		"the old one is back": {
			[]ClientCertificate{renewed, shown("a", -360*day, time.Second, 5*day)}, "a"},
		"a program renews it daily": {[]ClientCertificate{shown("a", -2*day, -2*day, -day)}, ""},
		"it was late once, long ago": {
			[]ClientCertificate{shown("a", -4*day, -3*day-time.Hour, -3*day)}, ""},
		"that program is late": {[]ClientCertificate{shown("a", -day, 0, time.Hour)}, "a"},
	} {
		for range 2 {
			hosts := ""
			for _, f := range ClientCertificates(c.seen, now) {
				require.False(t, f.Severe)
				hosts += f.Values["hosts"]
			}
			require.Equal(t, c.want, hosts, why)
			slices.Reverse(c.seen)
		}
	}
}

func TestTheListOfClientCertificatesIsBounded(t *testing.T) {
	var seen []ClientCertificate
	for i := range 300 {
		seen = append(seen, shown(fmt.Sprint("h", i), -300*day, 0, time.Duration(i/10-1)*day))
	}
	found := ClientCertificates(seen, now)
	require.Len(t, found, maxListed+1)
	require.Contains(t, found[0].What, "has expired on")
	require.Contains(t, found[0].What, "from h0, h1, h2, h3, h4 (+5)")
	require.Equal(t, "20", found[maxListed].Values["count"])
}
