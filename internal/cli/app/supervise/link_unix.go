//go:build unix

package supervise

import (
	"encoding/json"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The link between the caller and the supervisor carries JSON: orders in one direction, and reports
// in the other. Both are the same build, so it needs no version.
//
// The input of a program travels over the link, too, with the order that starts it. The program
// gets the caller's own descriptor: what it does not read stays for the next one.

// report is a message of the supervisor. The last one about a program has the result.
type report struct {
	Result
	Early bool          // the first process of a server has ended
	Last  bool          // the supervisor ends
	Began time.Duration // by systemClock

	Ask    time.Duration // of the order that this report answers; it has no result then
	Answer testimony
}

// newLink returns the caller's end, and the one for the supervisor.
func newLink() (_ *net.UnixConn, theirs *os.File, _ error) {
	syscall.ForkLock.RLock()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fds[0])
		unix.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, err
	}
	own, theirs := os.NewFile(uintptr(fds[0]), "link"), os.NewFile(uintptr(fds[1]), "link")
	defer func() { _ = own.Close() }()
	link, err := asLink(own)
	if err != nil {
		_ = theirs.Close()
		return nil, nil, err
	}
	return link, theirs, nil
}

// asLink copies the descriptor.
func asLink(socket *os.File) (*net.UnixConn, error) {
	conn, err := net.FileConn(socket)
	if err != nil {
		return nil, err
	}
	if link, ok := conn.(*net.UnixConn); ok {
		return link, nil
	}
	_ = conn.Close()
	return nil, unix.EPROTOTYPE
}

// input returns the file or the pipe that the command reads, or nil.
func (c *Command) input() *os.File {
	f, ok := c.Stdin.(*os.File)
	if !ok || !c.PassesInput {
		return nil
	}
	if _, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP); err == nil {
		return nil // a read of the terminal in the background would stop the renewals, too
	}
	return f
}

// sendOrder takes an input only with an order to start a program. It may be nil.
func sendOrder(link *net.UnixConn, o order, input *os.File) error {
	message, _ := json.Marshal(o) // it has only numbers and bytes
	var rights []byte
	if input != nil {
		rights = unix.UnixRights(int(input.Fd()))
	}
	n, _, err := link.WriteMsgUnix(message, rights, nil)
	if err == nil && n < len(message) {
		_, err = link.Write(message[n:])
	}
	return err
}

// receiveOrders closes its result when the caller has gone. asked must not block.
func receiveOrders(link *net.UnixConn, asked func(since time.Duration)) <-chan order {
	orders := make(chan order)
	go func() { // ends with the process
		defer close(orders)
		from := &orderReader{link: link}
		for messages := json.NewDecoder(from); ; {
			var o order
			if messages.Decode(&o) != nil {
				return
			}
			if o.Ask != 0 {
				asked(o.Ask)
				continue
			}
			if o.Start != nil { // the caller sends no further input before this program has ended
				o.input, from.input = from.input, nil
			}
			orders <- o
		}
	}()
	return orders
}

// orderReader keeps the descriptor that comes with the bytes. A plain read would drop it.
type orderReader struct {
	link  *net.UnixConn
	input *os.File
}

func (r *orderReader) Read(p []byte) (int, error) {
	const descriptorBytes = 4
	rights := make([]byte, unix.CmsgSpace(descriptorBytes))
	n, rightsBytes, flags, _, err := r.link.ReadMsgUnix(p, rights) // it sets close-on-exec
	if err != nil {
		return 0, err
	}
	if flags&unix.MSG_CTRUNC != 0 { // the program must not run without its input
		return 0, unix.EMFILE
	}
	messages, _ := unix.ParseSocketControlMessage(rights[:rightsBytes]) // the kernel has written it
	for _, m := range messages {
		if fds, _ := unix.ParseUnixRights(&m); len(fds) > 0 {
			r.input = os.NewFile(uintptr(fds[0]), "input")
		}
	}
	return n, nil
}
