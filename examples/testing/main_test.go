package testing

import (
	"os"
	"testing"

	"github.com/cairn-kv/cairn/cairntest"
)

var shared *cairntest.Server

func TestMain(m *testing.M) {
	server, stop := cairntest.Start()
	shared = server
	code := m.Run()
	stop()
	os.Exit(code)
}

func TestTheSharedServer(t *testing.T) {
	if _, err := shared.Client().Put(t.Context(), "greeting", "hello"); err != nil {
		t.Fatal(err)
	}
}
