//go:build amd64 || arm64

package sandbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/internal/grants"
)

// launch starts a command with the filter.
//
// Go can run no code between fork and exec. So the filter is given to a thread of this process, which then starts the command.
// The thread stays until the process has ended, since a plugin gets its parent death signal when that thread ends.
func launch(cmd *exec.Cmd, process Process, policy *Policy, files *fileRules) error {
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // it is never unlocked, so the thread ends with this goroutine
		listener, err := filterThisThread()
		if err != nil {
			started <- unavailable(err)
			return
		}
		defer listener.Close()

		s := &supervisor{policy: policy, files: files, launcher: unix.Gettid(), stops: make(chan error, 1)}
		go s.serve(listener)
		if err := cmd.Start(); err != nil {
			if len(s.stops) > 0 {
				err = <-s.stops
			}
			started <- err
			return
		}
		started <- nil

		select {
		case reason := <-s.stops:
			process.KillFor(reason)
			<-process.Done()
		case <-process.Done():
		}
	}()
	return <-started
}

// suspendedCall is struct seccomp_notif.
type suspendedCall struct {
	id        uint64
	thread    uint32
	_         uint32
	number    uint32
	_         uint32
	_         uint64
	arguments [6]uint64
}

// verdict is struct seccomp_notif_resp.
type verdict struct {
	id    uint64
	_     int64
	errno int32 // negative
	flags uint32
}

// supervisor decides about the suspended calls of one plugin and its child processes.
type supervisor struct {
	policy   *Policy
	files    *fileRules
	launcher int        // the thread of this process that has the filter
	stops    chan error // receives the first reason to kill the plugin
}

// serve handles calls until the listener is closed. From then on, the kernel fails all filtered calls (I2).
func (s *supervisor) serve(listener *os.File) {
	defer listener.Close()

	var failure error
	raw, err := listener.SyscallConn()
	if err == nil {
		err = raw.Read(func(fd uintptr) (isDone bool) {
			for failure == nil && hasCall(fd) {
				failure = s.serveCall(fd)
			}
			return failure != nil
		})
	}
	s.stop(unavailable(errors.Join(failure, err))) // nobody reads this if the process has ended
}

func hasCall(fd uintptr) bool {
	for {
		events := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		_, err := unix.Poll(events, 0)
		if isInterrupted := errors.Is(err, unix.EINTR) || events[0].Revents&unix.POLLERR != 0; !isInterrupted {
			return events[0].Revents&unix.POLLIN != 0
		}
	}
}

func (s *supervisor) stop(reason error) {
	select {
	case s.stops <- reason:
	default:
	}
}

// serveCall decides about one call. The kernel reports ENOENT for a call that a signal has interrupted meanwhile.
func (s *supervisor) serveCall(fd uintptr) error {
	var call suspendedCall
	if err := ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)); errors.Is(err, unix.ENOENT) {
		return nil
	} else if err != nil {
		return fmt.Errorf("receiving a suspended system call: %w", err)
	}

	v := verdict{id: call.id}
	switch err := s.check(&call).(type) { // a wrapped Errno is a failure of the check, not of the call
	case nil:
		v.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	case syscall.Errno:
		v.errno = -int32(err)
	default:
		// The call stays suspended until the plugin is killed. Otherwise the plugin could report a mere "permission denied" first.
		if _, isRefusal := errors.AsType[*grants.Refusal](err); isRefusal {
			s.stop(err)
		} else if ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&call.id)) == nil {
			s.stop(unavailable(err))
		}
		return nil
	}

	if err := ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&v)); err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("resuming a suspended system call: %w", err)
	}
	return nil
}

func ioctl(fd, request uintptr, argument unsafe.Pointer) error {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(argument))
		if errno == 0 {
			return nil
		}
		if errno != unix.EINTR {
			return errno
		}
	}
}

func (s *supervisor) check(call *suspendedCall) error {
	switch {
	case int(call.thread) == s.launcher:
		return nil
	case call.number == unix.SYS_CONNECT:
		return s.checkConnect(call)
	}

	for _, argument := range fileCalls[call.number] {
		text, err := call.read(call.arguments[argument.path], unix.PathMax)
		if err != nil {
			return err
		}
		path, _, isComplete := bytes.Cut(text, []byte{0})
		if !isComplete {
			return unix.ENAMETOOLONG
		}

		folder, use := int32(unix.AT_FDCWD), argument.use
		if argument.folder != none {
			folder = int32(call.arguments[argument.folder])
		}
		if argument.flags != none {
			use = useOfOpen(int(call.arguments[argument.flags]))
		}
		if err := s.checkPath(call, folder, string(path), use); err != nil {
			return err
		}
	}
	return nil
}

func useOfOpen(flags int) fileUse {
	switch {
	case flags&(unix.O_ACCMODE|unix.O_CREAT|unix.O_TRUNC) == unix.O_RDONLY:
		return reading
	case flags&^unix.O_LARGEFILE == unix.O_RDWR|unix.O_CLOEXEC:
		return sharingMemory
	}
	return changing
}

func (s *supervisor) checkPath(call *suspendedCall, folder int32, path string, use fileUse) error {
	switch {
	case filepath.IsAbs(path):
	case folder == unix.AT_FDCWD:
		path = "/proc/self/cwd/" + path
	default:
		path = fmt.Sprintf("/proc/self/fd/%d/%s", folder, path)
	}
	return s.files.check(path, use, int(call.thread))
}

func (s *supervisor) checkConnect(call *suspendedCall) error {
	// These are the offsets in struct sockaddr_in, sockaddr_in6 and sockaddr_un.
	const portOffset, ipv4Offset, ipv6Offset, pathOffset = 2, 4, 8, 2

	var address [unix.SizeofSockaddrAny]byte
	given, err := call.read(call.arguments[1], min(int(uint32(call.arguments[2])), len(address)))
	if err != nil {
		return err
	}
	copy(address[:], given)

	port := binary.BigEndian.Uint16(address[portOffset:])
	switch binary.NativeEndian.Uint16(address[:]) {
	case unix.AF_INET:
		return s.policy.CheckAddress(netip.AddrPortFrom(netip.AddrFrom4([4]byte(address[ipv4Offset:])), port))
	case unix.AF_INET6:
		return s.policy.CheckAddress(netip.AddrPortFrom(netip.AddrFrom16([16]byte(address[ipv6Offset:])), port))
	case unix.AF_UNIX:
		if path := unix.ByteSliceToString(address[pathOffset:]); path != "" { // an abstract socket has no file
			return s.checkPath(call, unix.AT_FDCWD, path, changing)
		}
	}
	return nil
}

// read returns memory of the calling thread. It returns fewer bytes if a page is not mapped.
func (c *suspendedCall) read(address uint64, size int) ([]byte, error) {
	if size == 0 {
		return nil, nil
	}

	buffer := make([]byte, size)
	local := []unix.Iovec{{Base: &buffer[0], Len: uint64(size)}}
	n, err := unix.ProcessVMReadv(int(c.thread), local, []unix.RemoteIovec{{Base: uintptr(address), Len: size}}, 0)
	switch {
	case errors.Is(err, unix.EFAULT):
		return nil, unix.EFAULT
	case err != nil:
		return nil, fmt.Errorf("reading the arguments of a system call: %w", err)
	}
	return buffer[:n], nil
}
