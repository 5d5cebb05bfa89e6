// Package sftpclient connects to an SFTP server, with the settings of Confluent's SFTP connectors.
//
// The host key is always checked, against a fingerprint or a file of known hosts (package sshlogin). A [Client] connects when it is
// used, and again after a failure. A server that stays silent loses its connection, so no call waits without end.
package sftpclient
