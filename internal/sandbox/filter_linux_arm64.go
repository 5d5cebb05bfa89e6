package sandbox

import "golang.org/x/sys/unix"

const architecture = unix.AUDIT_ARCH_AARCH64

// olderFileCalls is empty, since this architecture has only the calls with a descriptor for a folder.
var olderFileCalls map[uint32][]pathArgument
