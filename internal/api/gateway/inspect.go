package gateway

import (
	"errors"
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/protobuf/reflect/protoreflect"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

const inspectPath = "/cairn/v1/inspect/"

// registerInspect adds a route for each method of the services Inspect, Coordination and Past.
func registerInspect(mux *runtime.ServeMux, conn rpc.Local) error {
	return errors.Join(registerInspectFile(mux, conn, inspectpb.File_api_inspect_v1_inspect_proto),
		registerInspectFile(mux, conn, inspectpb.File_api_inspect_v1_coordination_proto),
		registerInspectFile(mux, conn, inspectpb.File_api_inspect_v1_past_proto))
}

func registerInspectFile(
	mux *runtime.ServeMux, conn rpc.Local, file protoreflect.FileDescriptor,
) error {
	service := file.Services().Get(0)
	for i := range service.Methods().Len() {
		m := service.Methods().Get(i)
		r := route{
			method: string(service.FullName()) + "/" + string(m.Name()),
			stream: m.IsStreamingServer(),
		}
		if err := mux.HandlePath(http.MethodPost, inspectPath+strings.ToLower(string(m.Name())),
			r.handler(mux, conn, m.Input(), m.Output())); err != nil {
			return err
		}
	}
	return nil
}
