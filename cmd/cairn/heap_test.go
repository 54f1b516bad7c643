package main

import (
	"runtime"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestNextCollection(t *testing.T) {
	collected := nextCollection()
	runtime.GC()
	select {
	case <-collected:
	case <-time.After(testtime.Patience):
		t.Fatal("the collection was not noticed")
	}
}
