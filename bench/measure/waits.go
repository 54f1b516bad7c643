package measure

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// waitsScene compares the waits of /kv/ with the watches of etcd's gateway, which is the way to
// hear of a change with curl there. Each client has a connection.
func waitsScene() *scene {
	sc := &scene{}
	for _, clients := range []int{300, 1000, 3000} {
		r := row{measure: deliverToWaits(clients),
			work: fmt.Sprintf("waits: %d clients of HTTP get a change of one key", clients)}
		if clients <= 1000 { // beyond that, the writes to the sockets take most of the time
			r.targets = targets{times(report.Time, 0.5)}
		}
		sc.rows = append(sc.rows, r)
	}
	return sc
}

const (
	waitedKey = "waited"
	// waitedValue is so long that each server has to encode something.
	waitedValue = "the new value of the setting that all clients wait for"
)

func toBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func jsonRequest(path, body string) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s",
		path, len(body), body)
}

// deliverToWaits measures the time from a put until each client has the value.
func deliverToWaits(clients int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		ctx, cancel := context.WithTimeout(ctx, watchLimit)
		defer cancel() // closes the connections
		conns := make([]*webConn, clients+1)
		for i := range conns {
			c, err := s.dialWeb(ctx)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = c.Close() })
			conns[i] = c
		}

		hear := awaitPlainValue
		if s.Program.Kind == process.Etcd {
			hear = awaitGatewayEvent
		}
		heard := make(chan error, 1)
		go func() { heard <- each(clients, func(i int) error { return hear(conns[i]) }) }()
		// A wait has no response before the change. One that is late ends the row with an error.
		time.Sleep(time.Second + time.Duration(clients)*time.Millisecond/2)

		put := jsonRequest("/v3/kv/put",
			fmt.Sprintf(`{"key":%q,"value":%q}`, toBase64(waitedKey), toBase64(waitedValue)))
		sample, err := s.timed(func() error {
			_, err := conns[clients].do(put)
			return errors.Join(err, <-heard)
		})
		delete(sample, report.Growth)
		return sample, err
	}
}

func awaitPlainValue(c *webConn) error {
	status, err := c.do(request(http.MethodGet, "/kv/"+waitedKey+"?wait=1h", ""))
	if err == nil && (status != http.StatusOK || string(c.body) != waitedValue) {
		err = fmt.Errorf("measure: a wait ends with %d: %s", status, c.body)
	}
	return err
}

func awaitGatewayEvent(c *webConn) error {
	_, err := c.Write(jsonRequest("/v3/watch",
		fmt.Sprintf(`{"create_request":{"key":%q}}`, toBase64(waitedKey))))
	value := []byte(toBase64(waitedValue))
	for line := []byte{}; err == nil && !bytes.Contains(line, value); {
		line, err = c.r.ReadSlice('\n')
	}
	return err
}
