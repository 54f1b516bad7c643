package queue_test

import (
	"testing"

	"github.com/cairn-kv/cairn/test/examples"
)

// endpoint is the address of a server for the examples.
var endpoint string

func TestMain(m *testing.M) { examples.Main(m, &endpoint) }
