// Package leangrpc is the server's side of a gRPC connection. Package http2 of golang.org/x/net parses and writes the
// frames and header blocks; this package has the streams and their flow control. Decision 035 says why it exists.
//
// It has no listener, TLS, codec, compression or custom response metadata. A handler gets a Stream, reads the bytes of
// requests as it has room for them, and sends messages that are encoded already.
//
// # Goroutines
//
// Conn.Serve reads frames (frames.go, headers.go), and starts a handler for each stream. Handlers and the reader put frames
// into one buffer. While that is not empty, a further goroutine writes it to the socket (write.go). One lock guards the
// connection and all its streams, and is never held for I/O.
//
// # Invariants
//
//  1. A stream buffers at most Window bytes more than its handler has asked for.
//  2. A message is copied to the buffer only while that has room, and its handler waits until then. While the buffer is
//     too full of other frames, nothing is read. So a client that does not read can't make it grow.
//  3. A stream counts for Config.MaxStreams until its handler returns, even if the client has reset it.
//  4. Every wait for the client has a timeout that ends the connection, except Stream.Await.
package leangrpc
