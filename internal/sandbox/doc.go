// Package sandbox keeps the connectors of tenants from the resources that package grants names.
//
// A tenant chooses paths and addresses in many settings, and a driver learns more of them from DNS, redirects, symbolic links
// and the metadata of a cluster. A check of settings would miss those, and a check in each plugin would miss the next plugin.
// So the check is made where they all end: at the system call.
//
//   - A [Policy] decides about an address (addresses.go) and a path (paths.go), and removes the worker's cloud identity from a
//     plugin's environment (identity.go).
//   - [Policy.Launch] starts a plugin with a seccomp filter, which its child processes inherit. The kernel suspends each call
//     that connects, or that opens, creates, renames or removes a file, and asks the worker (supervisor_linux.go). If the
//     policy refuses, the plugin is killed with the reason, which then appears in the connector's status.
//     Reading and writing are not suspended, so they are as fast as without the filter.
//   - The worker's own clients for a tenant, such as that of a schema registry, use [Policy.Control] in their dialers.
//
// The sandbox guards against a tenant's configuration, not against a plugin's code. Code could change the arguments of a call
// after they were checked, or use calls that are not filtered.
//
// Invariants
//
//	I1  A refused call has no effect: no packet is sent, and no file is opened.
//	I2  If a call can't be checked it fails, and a plugin that can't get the filter does not start.
package sandbox
