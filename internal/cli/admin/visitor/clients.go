package visitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
)

// ErrNoClientFindings says that a member does not have the page of ClientFindings.
var ErrNoClientFindings = errors.New("the member is an etcd, or an older cairn")

// ClientFindings asks one endpoint what is wrong with the programs and certificates of clients.
func ClientFindings(
	ctx context.Context, cfg *client.Config, endpoint string, limit time.Duration,
) ([]doctor.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, transport, err := pageRequest(ctx, cfg, endpoint, doctor.ClientsPath)
	if err != nil {
		return nil, err
	}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound:
		return nil, ErrNoClientFindings
	default:
		return nil, fmt.Errorf("%s answers %s", endpoint, resp.Status)
	}
	var page doctor.ClientsPage
	if err := json.NewDecoder(io.LimitReader(resp.Body, mostReport)).Decode(&page); err != nil {
		return nil, fmt.Errorf("%s: %w", endpoint, err)
	}
	return page.Found(), nil
}
