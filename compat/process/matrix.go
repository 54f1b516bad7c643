package process

import "os"

// Matrix reports whether CAIRN_MATRIX is set. Then tests also use etcd 3.4 to 3.6, which take
// minutes to compile.
func Matrix() bool { return os.Getenv("CAIRN_MATRIX") != "" }

// NeedMatrix skips a test unless CAIRN_MATRIX is set.
func NeedMatrix(t interface{ Skip(...any) }) {
	if !Matrix() {
		t.Skip("CAIRN_MATRIX=1 runs the tests with older versions of etcd")
	}
}
