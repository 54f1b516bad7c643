package process

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// BadLink says what happens to each packet between two members. Packets keep their order.
type BadLink struct {
	Delay  time.Duration
	Jitter time.Duration // the delay differs by up to this much, in both directions
	Loss   float64       // the share of the packets
	Seed   uint64
}

// Degrade routes the packets between members through this process, until Close. Many kernels have
// no netem.
func (n *Network) Degrade(how BadLink) error {
	table := fmt.Sprint(1000 + machines.Add(1))
	device := "bad" + table
	tun, err := openTun(device)
	if err != nil {
		return err
	}
	var forwarding sync.WaitGroup
	forwarding.Go(func() { how.forward(tun) })
	n.closers = append(n.closers, func() {
		_ = tun.Close()
		forwarding.Wait()
	})
	commands := []string{"link set " + device + " up",
		"route add default dev " + device + " table " + table}
	for _, m := range n.members {
		commands = append(commands, "rule add iif "+host(m)+" table "+table)
	}
	return ip(commands...)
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
func (b BadLink) forward(tun *os.File) {
	type packet struct {
		data []byte
		due  time.Time
	}
	var writers sync.WaitGroup
	defer writers.Wait()
	links := map[string]chan packet{}
	random, buf := rand.New(rand.NewPCG(b.Seed, 0)), make([]byte, 64<<10)
	for {
		n, err := tun.Read(buf)
		if err != nil {
			break
		}
		if buf[0]>>4 != 4 || random.Float64() < b.Loss {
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
		delay := b.Delay - b.Jitter + time.Duration(random.Int64N(int64(2*b.Jitter+1)))
		links[addresses] <- packet{slices.Clone(buf[:n]), time.Now().Add(delay)}
	}
	for _, queue := range links {
		close(queue)
	}
}
