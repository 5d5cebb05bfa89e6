// Package localuser keeps the other users of a machine out of a server that has no users of its own.
//
// Such a server listens only on loopback, which every user of the machine can reach. So a [Guard] asks the kernel who owns the
// socket at the other end of each connection. It admits the user of this process, root, and the users in [Setting].
//
// Only Linux can tell, and only if its kernel has sock_diag. Elsewhere the guard admits nobody by the connection, and a client
// has to show a token instead. The token is new for each process. The guard writes it into one file for each address that the
// server listens on, in a folder of its user, where [FindToken] looks. So a client never sends a valid token to somebody else
// who listens on loopback, as it would with one lasting token for all servers.
package localuser
