//go:build e2e && linux

package single

import (
	"bufio"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// The server rejects a request whose head never ends.
func TestAnEndlessHeadIsRefused(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, err := net.Dial("tcp", p.Client)
	require.NoError(t, err)
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testtime.Patience))
	go func() {
		_, err := io.WriteString(c, "GET /health HTTP/1.1\r\nHost: a\r\n")
		for err == nil { // until the connection is closed
			_, err = io.WriteString(c, "X: "+strings.Repeat("x", 64<<10)+"\r\n")
		}
	}()
	line, err := bufio.NewReader(c).ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, "431")
	p.Alive()
	fill(t, p.Connect(), 1)
}

var goroutines = regexp.MustCompile(`(?m)^go_goroutines (\d+)`)

func (p server) goroutines() int {
	_, body := p.get("/metrics")
	m := goroutines.FindStringSubmatch(body)
	require.NotNil(p.T, m)
	n, err := strconv.Atoi(m[1])
	require.NoError(p.T, err)
	return n
}

// Clients that connect and disconnect leave no memory, files or goroutines in use.
func TestClientsComeAndGo(t *testing.T) {
	t.Parallel()
	p := start(t)
	fill(t, p.Connect(), 1)
	before := p.goroutines()
	room := make(chan struct{}, 50)
	var wg sync.WaitGroup
	for range 1000 {
		room <- struct{}{}
		wg.Go(func() {
			defer func() { <-room }()
			c := p.Connect()
			if _, err := c.Get(testtime.Context(t), "key0"); err != nil {
				t.Error(err)
			}
			_ = c.Close()
		})
	}
	wg.Wait()
	testtime.Until(t, "the goroutines to end", func() bool {
		return p.goroutines() < before+50
	})
	p.Stop()
}
