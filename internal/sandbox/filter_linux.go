//go:build amd64 || arm64

package sandbox

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// none stands for an argument that a call does not have.
const none = -1

// pathArgument says where the arguments of a call have a path. The numbers are their positions.
type pathArgument struct {
	folder int // the descriptor from which a relative path starts; none: the working directory
	path   int
	flags  int // of open(2), from which the use follows
	use    fileUse
}

// fileCalls has the system calls that use files by their paths, except those that only return metadata.
var fileCalls = func() map[uint32][]pathArgument {
	calls := map[uint32][]pathArgument{
		unix.SYS_OPENAT:    {{0, 1, 2, changing}},
		unix.SYS_OPENAT2:   {{0, 1, none, changing}},
		unix.SYS_MKDIRAT:   {{0, 1, none, makingFolder}},
		unix.SYS_MKNODAT:   {{0, 1, none, changing}},
		unix.SYS_UNLINKAT:  {{0, 1, none, changing}},
		unix.SYS_FCHMODAT:  {{0, 1, none, changing}},
		unix.SYS_FCHMODAT2: {{0, 1, none, changing}},
		unix.SYS_FCHOWNAT:  {{0, 1, none, changing}},
		unix.SYS_TRUNCATE:  {{none, 0, none, changing}},
		unix.SYS_SYMLINKAT: {{1, 2, none, changing}},
		unix.SYS_LINKAT:    {{0, 1, none, changing}, {2, 3, none, changing}},
		unix.SYS_RENAMEAT:  {{0, 1, none, moving}, {2, 3, none, moving}},
		unix.SYS_RENAMEAT2: {{0, 1, none, moving}, {2, 3, none, moving}},
	}
	maps.Copy(calls, olderFileCalls)
	return calls
}()

// filterProgram returns the BPF program that has the kernel ask about connect(2) and fileCalls.
func filterProgram() []unix.SockFilter {
	const (
		load        = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		jumpIfEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		result      = unix.BPF_RET | unix.BPF_K

		numberOffset, architectureOffset = 0, 4 // in struct seccomp_data
	)

	program := []unix.SockFilter{
		{Code: load, K: architectureOffset},
		{Code: jumpIfEqual, K: architecture, Jt: 1},
		{Code: result, K: unix.SECCOMP_RET_KILL_PROCESS}, // the calls of a 32-bit program have other numbers (I2)
		{Code: load, K: numberOffset},
	}
	for _, number := range append(slices.Sorted(maps.Keys(fileCalls)), unix.SYS_CONNECT) {
		program = append(program,
			unix.SockFilter{Code: jumpIfEqual, K: number, Jf: 1},
			unix.SockFilter{Code: result, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	return append(program, unix.SockFilter{Code: result, K: unix.SECCOMP_RET_ALLOW})
}

// filterThisThread gives the filter to the calling thread, and so to the processes that it starts. It returns the file from
// which the suspended calls are read. A filter can't be removed, so the goroutine must stay locked to its thread until it ends.
func filterThisThread() (*os.File, error) {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("giving up new privileges: %w", err)
	}

	// Without SPEC_ALLOW, older kernels slow a filtered process down with mitigations against speculative execution.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	instructions := filterProgram()
	program := unix.SockFprog{Len: uint16(len(instructions)), Filter: &instructions[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, fmt.Errorf("installing a seccomp filter: %w", errno)
	}

	if err := unix.SetNonblock(int(fd), true); err != nil { // so that Go's poller waits for it
		_ = unix.Close(int(fd))
		return nil, fmt.Errorf("preparing the listener of a seccomp filter: %w", err)
	}
	return os.NewFile(fd, "seccomp"), nil
}
