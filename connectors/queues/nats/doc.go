// Package nats has a source and a sink for NATS JetStream.
//
// The source reads a durable pull consumer with explicit acknowledgements. The sink publishes with a Nats-Msg-Id, by
// which the stream drops messages that are sent again. The client never reconnects by itself.
package nats
