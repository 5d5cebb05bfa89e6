// Package pgoutput reads the changes that a PostgreSQL server sends from a logical replication slot. It speaks version 1
// of the protocol of the plugin pgoutput, with values as text. In that version the server sends only committed
// transactions, each as a whole, in the order of their commits.
//
// A [Stream] owns a connection on which replication was started. One goroutine takes the messages. Another one tells the
// server what is confirmed, so that the connection stays alive while the first one is held up.
//
// No length or count of a message is believed: memory grows only with the bytes that have arrived.
package pgoutput
