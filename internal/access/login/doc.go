// Package login turns what a client presents into a session: a password, a SCRAM exchange, a token or a certificate.
//
// A client only learns that its login has failed. The reason is in the audit log. A user that does not exist gets the same
// answers as a wrong password, in the same time.
//
// An attempt that tells the client anything about its password is audited, also if the client leaves before the
// answer.
//
// SCRAM is written out here instead of taken from a library, because older versions of librdkafka send a nonce that the
// libraries refuse, and Kafka accepts.
package login
