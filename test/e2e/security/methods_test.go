//go:build e2e

package security

import (
	"errors"
	"fmt"
	"io"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/testtime"
)

// rawCodec sends and receives encoded messages.
type rawCodec struct{}

func (rawCodec) Name() string                  { return "proto" }
func (rawCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (rawCodec) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), b...)
	return nil
}

// open lists the methods that need no user.
var open = map[string]bool{pb.Auth_Authenticate_FullMethodName: true,
	pb.Auth_AuthStatus_FullMethodName: true}

// methodAttempts call every method without a user, and with a certificate whose name is not a user.
func methodAttempts() (out []attempt) {
	var names []string
	for i := range pb.File_rpc_proto.Services().Len() {
		s := pb.File_rpc_proto.Services().Get(i)
		for j := range s.Methods().Len() {
			if name := fmt.Sprintf("/%s/%s", s.FullName(), s.Methods().Get(j).Name()); !open[name] {
				names = append(names, name)
			}
		}
	}
	inspect := inspectpb.File_api_inspect_v1_inspect_proto.Services().Get(0)
	for i := range inspect.Methods().Len() {
		name := inspect.Methods().Get(i).Name()
		names = append(names, fmt.Sprintf("/%s/%s", inspect.FullName(), name))
	}
	names = append(names, inspectpb.Coordination_Locks_FullMethodName,
		inspectpb.Coordination_Services_FullMethodName, inspectpb.Past_Changes_FullMethodName,
		inspectpb.Past_Revision_FullMethodName, inspectpb.Coordination_Overview_FullMethodName)
	names = append(names, "/v3lockpb.Lock/Lock", "/v3lockpb.Lock/Unlock", "/v3electionpb.Election/Campaign",
		"/v3electionpb.Election/Proclaim",
		"/v3electionpb.Election/Leader", "/v3electionpb.Election/Observe", "/v3electionpb.Election/Resign", "/cairn.Repair/Heal")
	for _, name := range names {
		// the first field is a key, a name, a watch or a leader
		body := []byte("\x0a\x06\x0a\x01n\x12\x01k")
		if name == pb.Maintenance_Alarm_FullMethodName {
			body, _ = proto.Marshal(&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
				Alarm: pb.AlarmType_NOSPACE})
		}
		for who, pair := range map[string]func(w *world, t *testing.T) certs.Pair{
			"nobody": func(w *world, t *testing.T) certs.Pair { return w.nobody },
			"ghost": func(w *world, t *testing.T) certs.Pair {
				return w.clientCA.Issue(t, "ghost", nil)
			},
		} {
			out = append(out, attempt{name: who + name, run: func(w *world, t *testing.T) outcome {
				st, err := w.conn(t, w.Members[0], pair(w, t)).NewStream(
					testtime.Context(t), &grpc.StreamDesc{ClientStreams: true,
						ServerStreams: true}, name, grpc.ForceCodec(rawCodec{}))
				if err != nil {
					return refused(err)
				}
				// After io.EOF, RecvMsg has the reason.
				if err := st.SendMsg(&body); err != nil && !errors.Is(err, io.EOF) {
					return refused(err)
				}
				if name != pb.Watch_Watch_FullMethodName &&
					name != pb.Lease_LeaseKeepAlive_FullMethodName {
					_ = st.CloseSend()
				}
				var answer []byte
				if err := st.RecvMsg(&answer); err != nil {
					return refused(err)
				}
				if r := (&pb.WatchResponse{}); name == pb.Watch_Watch_FullMethodName &&
					proto.Unmarshal(answer, r) == nil && r.Canceled {
					return refused(errors.New(r.CancelReason))
				}
				return through(fmt.Sprintf("%q", answer))
			}})
		}
	}
	return out
}
