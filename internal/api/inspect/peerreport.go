package inspect

import (
	"context"
	"errors"
	"net/http"

	"github.com/cairn-kv/cairn/internal/survey"
)

// ReportAt asks the member at a peer URL for its report.
func ReportAt(
	ctx context.Context, send func(*http.Request) (*http.Response, error), url string,
) (*survey.Report, error) {
	a, err := reportQuestion.post(ctx, send, url, []byte("{}"))
	if err != nil {
		return nil, err
	}
	if a.Report == nil {
		return nil, errors.New("its answer has no report")
	}
	return a.Report, nil
}
