//go:build e2e && linux

package network

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// programAhead returns a copy of the server whose clock is some seconds ahead.
//
// Linux has one wall clock for all namespaces, and Go reads it without the C library that faketime
// replaces. So the copy has another value of the constant that time.Now adds to the kernel's time.
func programAhead(t *testing.T, seconds uint32) string {
	if runtime.GOARCH != "amd64" {
		t.Skip("SKIP: this needs the machine code of amd64")
	}
	const from1885To1970 = 2682288000
	program, err := os.ReadFile(process.Binary)
	require.NoError(t, err)
	// Only time.Now tests whether the sum fits into 33 bits: "shr $33" follows the constant.
	constant, changed := binary.LittleEndian.AppendUint32(nil, from1885To1970), 0
	for code := program; bytes.Contains(code, constant); code = code[len(constant):] {
		code = code[bytes.Index(code, constant):]
		if shift := bytes.IndexByte(code[:16], 0xc1); shift > 0 && code[shift+2] == 33 {
			binary.LittleEndian.PutUint32(code, from1885To1970+seconds)
			changed++
		}
	}
	require.Equal(t, 1, changed, "the code of time.Now has changed")

	// A child of another test must not inherit the open file: nobody could run it meanwhile.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	path := filepath.Join(t.TempDir(), "cairn")
	require.NoError(t, os.WriteFile(path, program, 0o700))
	return path
}
