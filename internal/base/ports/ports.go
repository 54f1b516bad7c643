// Package ports reserves TCP ports of this machine for servers that tests and measurements start.
//
// A port that is only looked up and then released can be taken by another process before the server
// listens on it. So the process that chooses a port keeps a socket bound to it until it ends. This
// socket does not listen. The kernel gives such a port to nobody who asks for "any free port", and
// to no outgoing connection. A server that names the port can still listen on it, also again after
// a restart, because servers set SO_REUSEADDR (Go's net package always does).
//
// Shell scripts get their ports from the same code: see ports.sh.
package ports

import (
	"fmt"
	"math/rand/v2"
	"strconv"
)

// Addr reserves a port of the loopback interface until this process ends and returns it as
// "127.0.0.1:PORT".
func Addr() (string, error) {
	port, err := reserve(0)
	if err != nil {
		return "", fmt.Errorf("ports: reserve a port: %w", err)
	}
	return "127.0.0.1:" + strconv.Itoa(port), nil
}

// Free is Addr for tests: it ends the test if there is no free port.
func Free(t interface {
	Helper()
	Fatal(args ...any)
}) string {
	t.Helper()
	addr, err := Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// Block reserves n ports in a row until this process ends and returns the first. It is for programs
// that count their ports up from a base.
func Block(n int) (int, error) {
	// below the ports that Linux gives to clients
	const lowest, highest, tries = 10_000, 32_000, 1000
	var err error
	for range tries {
		first := lowest + rand.IntN(highest-lowest-n)
		held := 0
		for held < n {
			if _, err = reserve(first + held); err != nil {
				break
			}
			held++
		}
		if held == n {
			return first, nil
		}
		// The ports that were held stay reserved: they are few, and closing them gains nothing.
	}
	return 0, fmt.Errorf("ports: no %d free ports in a row after %d tries: %w", n, tries, err)
}
