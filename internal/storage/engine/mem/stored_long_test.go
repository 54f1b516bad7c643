//go:build long

package mem_test

import (
	"testing"

	"github.com/cairn-kv/cairn/internal/storage/engine/enginetest"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestStoredConformance(t *testing.T) {
	enginetest.Run(t, func(*testing.T) enginetest.Harness {
		return &storedHarness{vfstest.NewMemory()}
	})
}
