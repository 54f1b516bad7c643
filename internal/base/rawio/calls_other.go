//go:build !unix

package rawio

import "errors"

// Here, each connection is treated as one without a descriptor.
const hasCalls = false

const read, write = 0, 1

func nonBlocking(int, uintptr, []byte) (n int, ready bool, err error) {
	return 0, true, errors.ErrUnsupported
}
