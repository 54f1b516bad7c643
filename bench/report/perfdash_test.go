package report

import (
	"strings"
	"testing"
)

func TestJSONHasTheFormOfPerfDash(t *testing.T) {
	r := &Report{Rows: []*Row{{Work: "put", Etcd: []Sample{{P99: 1}, {P99: 3}},
		Cairn: []Sample{{P99: 1}}}}}
	var b strings.Builder
	if err := r.WriteJSON(&b); err != nil {
		t.Fatal(err)
	}
	want := `"version":"v1","dataItems":[{"data":{"cairn":1,"etcd":2},"unit":"s",` +
		`"labels":{"Metric":"latency,p99","Work":"put"}}]`
	if got := strings.Join(strings.Fields(b.String()), ""); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s in it", got, want)
	}
}
