package client

import (
	"github.com/cairn-kv/cairn/test/memnet"
)

func init() { dialContext = memnet.DialContext }
