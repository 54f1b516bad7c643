package methods

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	_ "go.etcd.io/etcd/api/v3/etcdserverpb"
	_ "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	_ "github.com/cairn-kv/cairn/api/inspect/v1"
)

func TestNoColumnIsZero(t *testing.T) {
	for path, m := range All() {
		row := reflect.ValueOf(m)
		for i := range row.NumField() {
			require.False(t, row.Field(i).IsZero(), "%s has no %s", path, row.Type().Field(i).Name)
		}
	}
}

// This test fails if a new version of etcd's API has a new method or service.
func TestEachDescribedMethodHasARow(t *testing.T) {
	described := map[string]protoreflect.MethodDescriptor{}
	for file := range protoregistry.GlobalFiles.RangeFiles {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				m := service.Methods().Get(j)
				described[fmt.Sprintf("/%s/%s", service.FullName(), m.Name())] = m
			}
		}
	}
	require.Contains(t, described, "/etcdserverpb.KV/Put")

	for path, m := range described {
		row := Of(path)
		require.True(t, row.Known(), "add %s to table.go: see docs/contributing", path)
		require.Equal(t, m.IsStreamingServer(), row.Shape.Streams(), path)
		require.Equal(t, m.IsStreamingClient(), row.Shape == Duplex, path)
	}
}

func TestColumnsAgree(t *testing.T) {
	for path, m := range All() {
		if m.Permission == Keys {
			require.False(t, m.ServedBy.Has(Corrupt), "%s would show corrupt data", path)
		}
		if m.Audit == LogWrite {
			require.False(t, m.Effect.OnlyReads(), "%s would pass a read-only proxy", path)
		}
	}
}
