package queue_test

import (
	"context"
	"testing"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/test/goroutines"
	"github.com/cairn-kv/cairn/test/testtime"
)

// endpoint is the address of a server for the examples.
var endpoint string

func TestMain(m *testing.M) {
	server, stop := cairntest.Start()
	endpoint = server.Endpoint()
	goroutines.Main(m, stop)
}

func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testtime.Patience)
	t.Cleanup(cancel)
	return ctx
}
