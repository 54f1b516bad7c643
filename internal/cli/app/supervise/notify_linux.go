package supervise

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// With Type=notify, systemd listens only to the main process of a unit, which is cairn. So the
// program gets a socket of cairn, which sends its messages on. See sd_notify(3).

const (
	maxNotification = 4096 // bytes, as in systemd
	maxDescriptors  = 253  // of one message, as in Linux
)

// relayNotifications returns the variables for the program.
func relayNotifications(environ []string, u *unit) (_ []string, end func(), _ error) {
	manager := valueOf(environ, "NOTIFY_SOCKET")
	if !strings.HasPrefix(manager, "/") && !strings.HasPrefix(manager, "@") {
		return environ, func() {}, nil
	}
	own := &net.UnixAddr{Name: "@cairn-notify-" + rand.Text(), Net: "unixgram"}
	conn, err := net.ListenUnixgram(own.Net, own)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot pass its notifications on to systemd: %w", err)
	}
	raw, _ := conn.SyscallConn() // it fails only for a nil connection
	_ = raw.Control(func(fd uintptr) {
		// Without it, no message names its sender, and none is passed on.
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PASSCRED, 1)
	})
	var relaying sync.WaitGroup // no message may pass for one of the next program
	relaying.Go(func() { relay(conn, &net.UnixAddr{Name: manager, Net: own.Net}, u) })
	// Without WATCHDOG_PID, which names cairn, the program feeds the watchdog.
	environ = append(without(environ, "WATCHDOG_PID"), "NOTIFY_SOCKET="+own.Name)
	return environ, func() {
		_ = conn.Close()
		relaying.Wait()
	}, nil
}

// relay returns when conn is closed.
func relay(conn *net.UnixConn, manager *net.UnixAddr, u *unit) {
	message := make([]byte, maxNotification)
	control := make([]byte, unix.CmsgSpace(unix.SizeofUcred)+unix.CmsgSpace(4*maxDescriptors))
	for {
		n, controlBytes, _, _, err := conn.ReadMsgUnix(message, control)
		if err != nil {
			return
		}
		sender, descriptors := parseControl(control[:controlBytes])
		text := ""
		if mayNotify(sender) {
			u.observe(string(message[:n]))
			text = forManager(string(message[:n]))
		}
		if text != "" {
			var rights []byte
			if len(descriptors) > 0 {
				rights = unix.UnixRights(descriptors...)
			}
			_, _, _ = conn.WriteMsgUnix([]byte(text), rights, manager) // nobody waits for a result
		}
		for _, fd := range descriptors {
			_ = unix.Close(fd)
		}
	}
}

func parseControl(control []byte) (sender *unix.Ucred, descriptors []int) {
	messages, _ := unix.ParseSocketControlMessage(control) // the kernel has written them
	for _, m := range messages {
		if credentials, err := unix.ParseUnixCredentials(&m); err == nil {
			sender = credentials
		} else if fds, err := unix.ParseUnixRights(&m); err == nil {
			descriptors = append(descriptors, fds...)
		}
	}
	return sender, descriptors
}

// mayNotify keeps other users out: the socket has no permissions, so that a program can change its
// user.
func mayNotify(sender *unix.Ucred) bool {
	if sender == nil {
		return false
	}
	pid := int(sender.Pid)
	for pid != 0 && pid != os.Getpid() {
		pid = parentOf(pid)
	}
	return pid != 0 || int(sender.Uid) == os.Getuid()
}

// forManager drops the lines that are true of the program, but not of cairn. After MAINPID, systemd
// would stop the program past cairn. After STOPPING, it would take a restart for the unit's end.
func forManager(message string) string {
	var kept strings.Builder
	for line := range strings.Lines(message) {
		if !strings.HasPrefix(line, "MAINPID") && !strings.HasPrefix(line, "STOPPING=") {
			kept.WriteString(line)
		}
	}
	return kept.String()
}
