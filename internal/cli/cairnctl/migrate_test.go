package cairnctl

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/doctor"
)

func TestObstaclesOfAMigration(t *testing.T) {
	member := func(name string, change func(*doctor.Report)) doctor.Visit {
		r := &doctor.Report{Member: name, Name: name, Cluster: "c", Server: doctor.Etcd,
			Version: "3.6.0", Leader: "a",
			Members: []doctor.Member{{ID: name, Name: name, URLs: []string{"http://a"}}}}
		if change != nil {
			change(r)
		}
		return doctor.Visit{Endpoint: "http://" + name, Report: r}
	}
	for want, visits := range map[string][]doctor.Visit{
		"": {member("a", nil), member("b", nil)},
		"http://b does not answer: refused": {member("a", nil),
			{Endpoint: "http://b", Err: errors.New("refused")}},
		"different clusters": {member("a", nil),
			member("b", func(r *doctor.Report) { r.Cluster = "d" })},
		"member 7 was added and has never been started": {member("a", func(r *doctor.Report) {
			r.Members = append(r.Members, doctor.Member{ID: "7"})
		})},
		"member b was not asked": {member("a", func(r *doctor.Report) {
			r.Members = append(r.Members,
				doctor.Member{ID: "b", Name: "b", URLs: []string{"http://a"}})
		})},
		"there is an alarm: NOSPACE": {member("a", func(r *doctor.Report) {
			r.Alarms = []string{doctor.Alarm("NOSPACE", "a")}
		})},
		"goes back to etcd 3.5": {member("a", func(r *doctor.Report) { r.Downgrade = "3.5.0" })},
		"has no leader":         {member("a", func(r *doctor.Report) { r.Leader = "" })},
		"upgrade it to etcd 3.4": {member("a",
			func(r *doctor.Report) { r.Version = "3.3.27" })},
	} {
		if err := obstacles(visits, nil); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}
