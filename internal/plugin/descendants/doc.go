// Package descendants kills the processes that a plugin has started, directly or not. That includes processes
// that left the plugin's process group and session (setsid), and daemons, whose parent has ended.
//
// Each plugin gets an environment variable with a random value, its [Mark]. Its children inherit the variable, and no
// other process has it. So every process with the mark is a descendant of the plugin. A process that has cleared its
// environment is found by [Below], while it is still below the plugin in the tree of processes.
//
// A process id can be reused at any moment. So a process is first held by a pidfd, which always refers to the same
// process, and examined afterwards.
//
// A worker that is itself killed with SIGKILL can't clean up. So it starts a guard together with its first
// plugin. The guard is another process of the same program. It waits until a pipe is closed that only the
// worker holds open, and then kills everything with the worker's mark.
//
// Not found are processes that have cleared their environment and left the tree, and those of other users
// (setuid), which the worker could not kill anyway. On other systems than Linux this package does nothing:
// there the worker kills the plugin's process group.
package descendants
