package disklab

import (
	"os"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncDelayer delays each fsync and fdatasync of the programs that it starts. A slow flush of a
// device would not do: Linux sends one flush at a time, so syncs would wait for each other.
//
// Its thread has a seccomp filter, which programs inherit. The thread lasts as long as this
// process, because its end would kill all children that it has ever started.
type syncDelayer struct {
	delay    atomic.Int64 // a time.Duration
	onThread chan func()
}

func newSyncDelayer() (*syncDelayer, error) {
	s := &syncDelayer{onThread: make(chan func())}
	go func() {
		runtime.LockOSThread()
		for f := range s.onThread {
			f()
		}
	}()
	return s, s.run(s.installFilter)
}

func (s *syncDelayer) run(f func() error) error {
	result := make(chan error)
	s.onThread <- func() { result <- f() }
	return <-result
}

func (s *syncDelayer) installFilter() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // loads the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// Without the second flag, each signal of Go's runtime would begin the delay again.
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
		unix.SECCOMP_FILTER_FLAG_NEW_LISTENER|unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return os.NewSyscallError("seccomp", errno)
	}
	go s.serve(listener)
	return nil
}

// These are seccomp_notif and seccomp_notif_resp of seccomp_unotify(2).
type (
	seccompNotice struct {
		ID uint64
		_  [72]byte
	}
	seccompResponse struct {
		ID    uint64
		_     [12]byte
		Flags uint32
	}
)

// serve lets each sync go on after the delay.
func (s *syncDelayer) serve(listener uintptr) {
	for {
		var notice seccompNotice
		if !seccompIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&notice)) {
			continue
		}
		time.AfterFunc(time.Duration(s.delay.Load()), func() {
			response := seccompResponse{ID: notice.ID, Flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			seccompIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
		})
	}
}

// seccompIoctl returns false if the caller of the sync no longer waits.
func seccompIoctl(listener, request uintptr, arg unsafe.Pointer) bool {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, request, uintptr(arg))
		if errno == 0 || errno == unix.ENOENT {
			return errno == 0
		}
		if errno != unix.EINTR {
			panic(os.NewSyscallError("disklab: ioctl of seccomp", errno))
		}
	}
}
