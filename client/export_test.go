package client

import (
	"github.com/cairn-kv/cairn/test/memnet"
)

func init() { dialContext = memnet.DialContext }

// CallStreams returns the number of servers to which short calls share a stream.
func (c *Client) CallStreams() (n int) {
	c.servers.mu.Lock()
	defer c.servers.mu.Unlock()
	for _, sv := range c.servers.all {
		if sv.calls.Load() != nil {
			n++
		}
	}
	return n
}
