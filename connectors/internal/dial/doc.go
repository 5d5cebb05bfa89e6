// Package dial opens the connections of the database connectors, directly or through an SSH tunnel.
//
// A connector embeds [SSHConfig] in its configuration, and gives [SSHConfig.Dial] to its driver. With ssh.host, the SSH server
// (the bastion) resolves the name of the database and connects to it. No local port is opened, and the driver still knows the
// database by its own name, so TLS is checked as it is without a tunnel.
//
// All connections of a process that have the same settings share one SSH connection, since bastions limit the rate of logins. It
// is opened by the first Dial, and closed when it has been unused for a while. If it breaks or the bastion is silent, all its
// connections end as if the database had closed them. The connectors then connect again, and their Dial opens a new tunnel.
//
// [GatherStream] and [GatherResults] let a source read a busy socket in large pieces.
package dial
