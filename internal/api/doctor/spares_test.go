package doctor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestSparesAreExamined(t *testing.T) {
	written := map[string]time.Time{"T": now}
	good := &survey.Archive{Keys: []string{"a"}, Timelines: written, Age: 20}
	ends := func(days time.Duration) []survey.Certificate {
		return []survey.Certificate{{Flag: "--cert-file", Ends: now.Add(days * 24 * time.Hour)}}
	}
	for _, c := range []struct {
		spare *survey.Readiness
		want  string
	}{
		{nil, ""},
		{&survey.Readiness{Archive: good, Certificates: ends(300)}, ""},
		{&survey.Readiness{Archive: good, Certificates: ends(5)}, "spare s: certificate-ends false"},
		{&survey.Readiness{}, "spare s: archive-differs true"},
		{&survey.Readiness{Archive: &survey.Archive{Keys: good.Keys, Age: 2}},
			"spare s: archive-differs true"},
		{&survey.Readiness{Archive: &survey.Archive{Keys: []string{"b"}}}, "spare s: archive-key true"},
	} {
		visits := healthy()
		for _, v := range visits {
			if v.Report.Archive = good; v.Report.IsLeader {
				v.Report.Archive = &survey.Archive{Keys: good.Keys, Timelines: written, Age: 600}
				v.Report.Autopilot = &survey.Autopilot{Enabled: true,
					Waits: []survey.Wait{{ID: "9", Name: "s", Spare: true, Readiness: c.spare}}}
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
	member, own := survey.Visit{Report: &survey.Report{Cluster: "c"}},
		survey.Visit{Err: survey.ErrJoiner, SpareOf: "c"}
	foreign, joiner := survey.Visit{Err: survey.ErrJoiner, SpareOf: "d"},
		survey.Visit{Err: survey.ErrJoiner}
	require.Equal(t, []survey.Visit{member, foreign, joiner},
		WithoutSpares([]survey.Visit{own, member, foreign, joiner}))
	require.Equal(t, []survey.Visit{own}, WithoutSpares([]survey.Visit{own}))
}
