package v3

import (
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc/codes"
)

// Failed returns how many requests have got an error since the start. Streams do not count: their
// usual end is an error. Neither do calls whose clients have left.
func (m *Metrics) Failed() (n float64) {
	var read dto.Metric
	for _, method := range m.methods {
		if method.row.Shape.Endless() {
			continue
		}
		for code, counter := range method.codes {
			failed := codes.Code(code) != codes.OK && codes.Code(code) != codes.Canceled
			if failed && counter.Write(&read) == nil {
				n += read.GetCounter().GetValue()
			}
		}
	}
	return n
}

// LastBackup returns when the last whole snapshot was sent; zero if none was since the start.
func (m *Metrics) LastBackup() time.Time {
	at, _ := m.lastBackup.Load().(time.Time)
	return at
}
