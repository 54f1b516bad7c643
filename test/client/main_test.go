// Package client_test has the tests of the Go client that need a member, or etcd's client. They are
// not beside the client, because "go mod tidy" of each user would download what they import.
package client_test

import (
	"testing"

	"github.com/cairn-kv/cairn/test/goroutines"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

var soon = testtime.Context
