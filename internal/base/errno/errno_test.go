package errno

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

var predicates = map[string]func(error) bool{
	"refused":        IsConnectionRefused,
	"reset":          IsConnectionReset,
	"aborted":        IsConnectionAborted,
	"timed out":      IsConnectionTimedOut,
	"broken pipe":    IsBrokenPipe,
	"in use":         IsAddressInUse,
	"no space":       IsNoSpace,
	"out of files":   IsOutOfFiles,
	"out of memory":  IsOutOfMemory,
	"read-only":      IsReadOnly,
	"unmovable":      IsUnmovable,
	"link loop":      IsLinkLoop,
	"not directory":  IsNotDirectory,
	"directory":      IsDirectory,
	"invalid":        IsInvalid,
	"lock held":      IsLockHeld,
	"held or denied": IsLockHeldOrDenied,
}

// meanings returns the names of the predicates that accept err.
func meanings(err error) (names []string) {
	for name, accepts := range predicates {
		if accepts(err) {
			names = append(names, name)
		}
	}
	return names
}

// Test doubles return the POSIX numbers, also on Windows.
func TestEachPOSIXNumberHasOneMeaning(t *testing.T) {
	for number, want := range map[syscall.Errno]string{
		syscall.ECONNREFUSED: "refused", syscall.ECONNRESET: "reset",
		syscall.ECONNABORTED: "aborted", syscall.ETIMEDOUT: "timed out",
		syscall.EPIPE: "broken pipe", AddressInUse: "in use",
		syscall.ENOSPC: "no space", syscall.EDQUOT: "no space",
		syscall.EMFILE: "out of files", syscall.ENFILE: "out of files",
		syscall.ENOMEM: "out of memory", syscall.EROFS: "read-only",
		Busy: "unmovable", syscall.EXDEV: "unmovable",
		syscall.ELOOP: "link loop", syscall.ENOTDIR: "not directory",
		syscall.EISDIR: "directory", syscall.EINVAL: "invalid",
		syscall.EAGAIN: "lock held", syscall.EACCES: "held or denied",
	} {
		err := errors.Join(syscall.EIO, fmt.Errorf("log: %w", &os.PathError{Err: number}))
		assert.Equal(t, []string{want}, meanings(err), number)
		assert.True(t, IsOfSystem(err))
	}
}

func TestOtherErrorsHaveNoMeaning(t *testing.T) {
	for _, err := range []error{nil, io.EOF, context.DeadlineExceeded, os.ErrDeadlineExceeded} {
		assert.Empty(t, meanings(err), err)
		assert.False(t, IsOfSystem(err), err)
	}
}

// This test finds a missing number only on the system that has it. test/e2e/platforms runs it
// under Wine.
func TestErrorsOfThisSystem(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	address := listener.Addr().String()

	_, err = net.Listen("tcp", address)
	assert.Equal(t, []string{"in use"}, meanings(err), err)

	_, err = net.Dial("tcp", ports.Free(t))
	assert.Equal(t, []string{"refused"}, meanings(err), err)

	client, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer func() { _ = client.Close() }()
	server, err := listener.Accept()
	require.NoError(t, err)
	require.NoError(t, server.Close())
	for err == nil { // the first write succeeds, and causes the reset
		_, err = client.Write([]byte("byte"))
	}
	assert.True(t, IsConnectionReset(err) || IsBrokenPipe(err), err)

	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	defer func() { _ = writer.Close() }()
	require.NoError(t, reader.Close())
	_, err = writer.WriteString("line")
	assert.Equal(t, []string{"broken pipe"}, meanings(err), err)

	file, err := os.Executable()
	require.NoError(t, err)
	_, err = os.Open(filepath.Join(file, "below"))
	assert.Equal(t, []string{"not directory"}, meanings(err), err)

	_, err = os.Readlink(".")
	assert.Equal(t, []string{"invalid"}, meanings(err), err)
}
