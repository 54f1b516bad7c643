package main

import (
	"runtime"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestOnlyUsedPartsOfTheHeapBecomeHugePages(t *testing.T) {
	if !hugePagesAllowed() {
		t.Skip("this machine has no huge pages of 2 MiB")
	}
	b := make([]byte, 3*hugePage)
	defer runtime.KeepAlive(b)
	b = b[-uintptr(unsafe.Pointer(&b[0]))%hugePage:][:2*hugePage]
	for i := range b {
		b[i] = 1
	}
	used := uintptr(unsafe.Pointer(&b[0]))
	require.NoError(t, unix.Madvise(b[hugePage+hugePage/2:], unix.MADV_DONTNEED))

	from, to := heapAddresses()
	require.True(t, from <= used && used < to, "%x is not in %x-%x", used, from, to)
	require.True(t, inUse(used))
	require.False(t, inUse(used+hugePage))
}
