package v3

import (
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc/codes"
)

// Failed returns how many requests have got an error since the start. Streams do not count: their
// usual end is an error.
func (m *Metrics) Failed() (n float64) {
	var read dto.Metric
	for _, method := range m.methods {
		for code, counter := range method.codes {
			if method.unary && codes.Code(code) != codes.OK && counter.Write(&read) == nil {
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
