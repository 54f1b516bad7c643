package doctor

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestALoopbackURLIsNamedIfItReachesARemoteClient(t *testing.T) {
	const local, remote = "http://127.0.0.1:2379", "etcd:2379"
	one := []survey.Member{{ID: "1", URLs: []string{"http://localhost:2379"}}}
	two := append(one[:1:1], survey.Member{ID: "2", URLs: []string{"http://10.0.0.2:2379"}})
	both := []survey.Member{{ID: "1", URLs: []string{local, "http://10.0.0.1:2379"}}}
	for name, c := range map[string]struct {
		endpoint string
		report   survey.Report
		named    bool
	}{
		"only local clients":   {local, survey.Report{Members: one}, false},
		"a Unix socket":        {"unix://etcd:2379", survey.Report{Members: one}, false},
		"the doctor is remote": {remote, survey.Report{Members: one}, true},
		"a client is remote":   {local, survey.Report{Members: one, MisledHost: "10.0.0.9"}, true},
		"a default":            {remote, survey.Report{Members: one, DefaultURLs: true}, false},
		"a default, cluster":   {remote, survey.Report{Members: two, DefaultURLs: true}, true},
		"a second URL":         {remote, survey.Report{Members: both}, false},
	} {
		c.report.Member = "1"
		found := Judge([]survey.Visit{{Endpoint: c.endpoint, Report: &c.report}}, time.Now())
		require.Equal(t, c.named, slices.ContainsFunc(found, func(f Finding) bool {
			return f.Code == "loopback-url" && f.Member == "1"
		}), name)
	}
}
