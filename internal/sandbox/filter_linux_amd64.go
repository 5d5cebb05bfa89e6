package sandbox

import "golang.org/x/sys/unix"

const architecture = unix.AUDIT_ARCH_X86_64

// olderFileCalls has the calls without a descriptor for a folder, which C libraries and SQLite still use.
var olderFileCalls = map[uint32][]pathArgument{
	unix.SYS_OPEN:    {{none, 0, 1, changing}},
	unix.SYS_CREAT:   {{none, 0, none, changing}},
	unix.SYS_MKDIR:   {{none, 0, none, makingFolder}},
	unix.SYS_MKNOD:   {{none, 0, none, changing}},
	unix.SYS_RMDIR:   {{none, 0, none, changing}},
	unix.SYS_UNLINK:  {{none, 0, none, changing}},
	unix.SYS_CHMOD:   {{none, 0, none, changing}},
	unix.SYS_CHOWN:   {{none, 0, none, changing}},
	unix.SYS_LCHOWN:  {{none, 0, none, changing}},
	unix.SYS_SYMLINK: {{none, 1, none, changing}},
	unix.SYS_LINK:    {{none, 0, none, changing}, {none, 1, none, changing}},
	unix.SYS_RENAME:  {{none, 0, none, moving}, {none, 1, none, moving}},
}
