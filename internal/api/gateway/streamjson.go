package gateway

import (
	"encoding/base64"
	"encoding/json"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// The mux encodes a message of a stream with protojson, and then parses that text again to put it
// into an object. This file spares the two streams with much data both passes.

// streamJSON returns what the mux gives for a message of a watch or a snapshot. For others it is
// nil.
func streamJSON(v any) []byte {
	chunk, _ := v.(map[string]any)
	switch r := chunk["result"].(type) {
	case *pb.SnapshotResponse:
		size := perMessage + base64.StdEncoding.EncodedLen(len(r.Blob))
		return append(make(jsonText, 0, size).open().name("result").snapshotResponse(r), '}')
	case *pb.WatchResponse:
		size := perMessage
		for _, e := range r.Events {
			size += recordsSize(e.Kv, e.PrevKv)
		}
		return append(make(jsonText, 0, size).open().name("result").watchResponse(r), '}')
	}
	return nil
}

func (b jsonText) string(name, value string) jsonText {
	if value == "" {
		return b
	}
	quoted, _ := json.Marshal(value) // it never fails for a string
	return append(b.name(name), quoted...)
}

func (b jsonText) snapshotResponse(r *pb.SnapshotResponse) jsonText {
	b = b.open().header(r.Header).uint("remaining_bytes", r.RemainingBytes)
	return append(b.bytes("blob", r.Blob).string("version", r.Version), '}')
}

func (b jsonText) watchResponse(r *pb.WatchResponse) jsonText {
	b = b.open().header(r.Header).int("watch_id", r.WatchId)
	b = b.flag("created", r.Created).flag("canceled", r.Canceled)
	b = b.int("compact_revision", r.CompactRevision).string("cancel_reason", r.CancelReason)
	b = b.flag("fragment", r.Fragment)
	return append(appendList(b, "events", r.Events, jsonText.event), '}')
}

func (b jsonText) event(e *mvccpb.Event) jsonText {
	b = b.open()
	switch e.Type {
	case mvccpb.PUT: // the zero value, which JSON leaves out
	case mvccpb.DELETE:
		b = append(b.name("type"), `"DELETE"`...)
	default:
		b = strconv.AppendInt(b.name("type"), int64(e.Type), 10)
	}
	if e.Kv != nil {
		b = b.name("kv").record(e.Kv)
	}
	if e.PrevKv != nil {
		b = b.name("prev_kv").record(e.PrevKv)
	}
	return append(b, '}')
}
