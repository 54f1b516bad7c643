package doctor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSparesAreExamined(t *testing.T) {
	written := map[string]time.Time{"T": now}
	good := &Archive{Keys: []string{"a"}, Timelines: written, Age: 20}
	ends := func(days time.Duration) []Certificate {
		return []Certificate{{Flag: "--cert-file", Ends: now.Add(days * 24 * time.Hour)}}
	}
	for _, c := range []struct {
		spare *Readiness
		want  string
	}{
		{nil, ""},
		{&Readiness{Archive: good, Certificates: ends(300)}, ""},
		{&Readiness{Archive: good, Certificates: ends(5)}, "spare s: certificate-ends false"},
		{&Readiness{}, "spare s: archive-differs true"},
		{&Readiness{Archive: &Archive{Keys: good.Keys, Age: 2}}, "spare s: archive-differs true"},
		{&Readiness{Archive: &Archive{Keys: []string{"b"}}}, "spare s: archive-key true"},
	} {
		visits := healthy()
		for _, v := range visits {
			if v.Report.Archive = good; v.Report.IsLeader {
				v.Report.Archive = &Archive{Keys: good.Keys, Timelines: written, Age: 600}
				v.Report.Autopilot = &Autopilot{Enabled: true,
					Waits: []Wait{{ID: "9", Name: "s", Spare: true, Readiness: c.spare}}}
			}
		}
		got := ""
		for _, f := range Judge(visits, now) {
			got += fmt.Sprintf("%s: %s %t", f.Where, f.Code, f.Severe)
		}
		require.Equal(t, c.want, got)
	}
}

func TestOnlyTheSparesOfThisClusterAreLeftOut(t *testing.T) {
	member, own := Visit{Report: &Report{Cluster: "c"}}, Visit{Err: ErrJoiner, SpareOf: "c"}
	foreign, joiner := Visit{Err: ErrJoiner, SpareOf: "d"}, Visit{Err: ErrJoiner}
	require.Equal(t, []Visit{member, foreign, joiner},
		WithoutSpares([]Visit{own, member, foreign, joiner}))
	require.Equal(t, []Visit{own}, WithoutSpares([]Visit{own}))
}
