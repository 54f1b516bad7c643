//go:build long

package examples

import (
	"testing"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/test/goroutines"
)

// Main is goroutines.Main with a server. It stores the server's address in endpoint.
func Main(m *testing.M, endpoint *string) {
	server, stop := cairntest.Start()
	*endpoint = server.Endpoint()
	goroutines.Main(m, stop)
}
