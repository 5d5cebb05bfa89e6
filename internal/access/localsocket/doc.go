// Package localsocket has the Unix socket in a server's data directory. Whoever owns that directory could change the files in
// it, and so may do everything through the socket. That is how the first user is created, and how a lost password is replaced.
//
// Two things keep others out: the mode of the socket, and the user id of the client's process, which the kernel tells.
package localsocket
