package process

import (
	"fmt"
	"os"
)

// BytesRead returns what the process has read since its start, also from the page cache and from
// sockets. Mapped files do not count, such as the database of an etcd.
func (s *Server) BytesRead() (n int64, err error) {
	counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", s.Pid()))
	if err != nil {
		return 0, err
	}
	_, err = fmt.Sscanf(string(counters), "rchar: %d", &n)
	return n, err
}
