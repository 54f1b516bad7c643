package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

type reportedMember struct{ *apitest.Member }

func (reportedMember) Verdict() wire.Verdict                  { return wire.Verdict{} }
func (reportedMember) Size() engine.Sizes                     { return engine.Sizes{} }
func (reportedMember) Disk() (dir string, free, total uint64) { return "", 0, 0 }

func TestThePageOfTheReportNamesNoUser(t *testing.T) {
	p := &Report{Member: reportedMember{apitest.NewMember(t)}, Own: func() survey.Report {
		return survey.Report{Waiting: []survey.Waiting{{Client: "10.0.0.9", User: "payroll"}}}
	}}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, survey.Path, nil))
	require.Contains(t, w.Body.String(), "10.0.0.9")
	require.NotContains(t, w.Body.String(), "payroll")
}
