//go:build e2e && linux

package network

import (
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/test/process"
)

// badLink says what happens to each packet between two members. Packets keep their order.
type badLink struct {
	delay  time.Duration
	jitter time.Duration // the delay differs by up to this much, in both directions
	loss   float64       // the share of the packets
}

// degrade routes the packets between members through this process. Many kernels have no netem.
func (l *lab) degrade(members []*process.Member, how badLink) {
	var tun *os.File
	require.NoError(l.t, place(l.router)(func() (err error) {
		tun, err = openTun("bad")
		return err
	}))
	var forwarding sync.WaitGroup
	forwarding.Go(func() { how.forward(tun) })
	l.t.Cleanup(func() {
		_ = tun.Close()
		forwarding.Wait()
	})
	l.ip("-n", l.router, "link", "set", "bad", "up")
	l.ip("-n", l.router, "route", "add", "default", "dev", "bad", "table", "100")
	for _, m := range members {
		l.ip("-n", l.router, "rule", "add", "iif", port(m), "table", "100")
	}
}

// openTun makes a device in the namespace of this thread. It accepts packets of any sender.
func openTun(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(unix.IoctlIfreq(fd, unix.TUNSETIFF, request),
		os.WriteFile("/proc/sys/net/ipv4/conf/all/rp_filter", []byte("0"), 0),
		os.WriteFile("/proc/sys/net/ipv4/conf/"+name+"/rp_filter", []byte("0"), 0)); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// forward gives the packets back to the router, until tun is closed.
func (b badLink) forward(tun *os.File) {
	type packet struct {
		data []byte
		due  time.Time
	}
	var writers sync.WaitGroup
	defer writers.Wait()
	links := map[string]chan packet{}
	random, buf := rand.New(rand.NewPCG(*seed, 0)), make([]byte, 64<<10)
	for {
		n, err := tun.Read(buf)
		if err != nil {
			break
		}
		if buf[0]>>4 != 4 || random.Float64() < b.loss {
			continue
		}
		addresses := string(buf[12:20]) // of the sender and the receiver, in IPv4
		if links[addresses] == nil {
			queue := make(chan packet, 4096)
			links[addresses] = queue
			writers.Go(func() {
				for p := range queue {
					time.Sleep(time.Until(p.due)) // the length of the fault
					_, _ = tun.Write(p.data)
				}
			})
		}
		delay := b.delay - b.jitter + time.Duration(random.Int64N(int64(2*b.jitter+1)))
		links[addresses] <- packet{slices.Clone(buf[:n]), time.Now().Add(delay)}
	}
	for _, queue := range links {
		close(queue)
	}
}
