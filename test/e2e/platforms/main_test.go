//go:build e2e

// Package platforms tests the program of a package on the system that the package is for. CAIRN_BIN
// names the program. The hosted workflow runs the tests on Windows, macOS and arm64, and run.sh
// runs them under Wine and QEMU.
package platforms

import (
	"os"
	"testing"

	"github.com/cairn-kv/cairn/test/process"
)

// underWine8 says that os.RemoveAll fails in the program under test: see wine_windows_test.go.
var underWine8 bool

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }
