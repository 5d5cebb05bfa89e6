// Package sshlogin has what the clients of SSH servers share: reading the user's private key, and checking the server's host
// key against fingerprints or a file of known hosts. There is no way to skip that check.
//
// Each client has settings of its own, so it tells this package their names. All errors are a connectapi.ConfigError.
package sshlogin
