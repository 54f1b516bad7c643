package gateway

import (
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/cairn-kv/cairn/internal/api/rpc"
)

const limitsPath = "/cairn/v1/limits/"

// registerLimits adds the routes of the service for limits. Its messages are JSON objects already.
func registerLimits(mux *runtime.ServeMux, conn rpc.Local) error {
	object := (&structpb.Struct{}).ProtoReflect().Descriptor()
	nothing := (&emptypb.Empty{}).ProtoReflect().Descriptor()
	for _, method := range []string{"List", "Set", "Remove"} {
		r, out := route{method: "cairn.Limits/" + method}, nothing
		if method == "List" {
			out = object
		}
		if err := mux.HandlePath(http.MethodPost, limitsPath+strings.ToLower(method),
			r.handler(mux, conn, object, out)); err != nil {
			return err
		}
	}
	return nil
}
