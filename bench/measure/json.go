package measure

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"

	"github.com/cairn-kv/cairn/bench/report"
)

// jsonClients have one HTTP/1.1 connection each.
const jsonClients = 50

// jsonScene has the rows of the v3 API as JSON.
func jsonScene(load func(context.Context, *subject) error) *scene {
	text, goal := base64.StdEncoding.EncodeToString, targets{times(report.CPUPerOp, 0.4)}
	return &scene{prepare: load, rows: []row{
		{work: fmt.Sprintf("JSON: get, %d clients", jsonClients), targets: goal,
			measure: jsonCalls("range", valueSize, func(key []byte, _ *rand.Rand) string {
				return fmt.Sprintf(`{"key":%q}`, text(key))
			})},
		{work: fmt.Sprintf("JSON: put, %d clients", jsonClients), targets: goal,
			measure: jsonCalls("put", 1, func(key []byte, r *rand.Rand) string {
				return fmt.Sprintf(`{"key":%q,"value":%q}`, text(key), text([]byte(v2Text(r))))
			})},
	}}
}

// jsonCalls measures a method of the service KV. Each response must have at least minBytes.
func jsonCalls(method string, minBytes int, body func([]byte, *rand.Rand) string) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		return s.loop(ctx, jsonClients, func(ctx context.Context, i int) (call, error) {
			c, err := s.dialWeb(ctx)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = c.Close() })
			r, requests := newRand(i), make([][]byte, 64)
			for j := range requests {
				b := body(key(pagePrefix, r.IntN(s.plan.Page)), r)
				requests[j] = fmt.Appendf(nil, "POST /v3/kv/%s HTTP/1.1\r\nHost: localhost\r\n"+
					"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
					method, len(b), b)
			}
			return func(context.Context) error {
				status, err := c.do(requests[r.IntN(len(requests))])
				if err == nil && (status != http.StatusOK || len(c.body) < minBytes) {
					err = fmt.Errorf("measure: %s answers %d: %s", s.Program.Kind, status, c.body)
				}
				return err
			}, nil
		})
	}
}
