// Package leangrpc is the server's side of a gRPC connection. Package http2 of golang.org/x/net parses and writes the
// frames and header blocks; this package has the streams and their flow control. Decision 035 says why it exists.
//
// It has no listener, TLS, codec, compression or custom response metadata. A handler gets a Stream, reads the bytes of
// requests as it has room for them, and sends messages that are encoded already.
//
// # Goroutines
//
// One goroutine reads frames (frames.go, headers.go). If a request arrives whole, that goroutine also runs its handler. A
// handler that has to wait detaches, and a new goroutine goes on reading. Or it returns ErrLater, and its response comes
// from elsewhere. Then the request needs no goroutine at all.
//
// Handlers (send.go) and the reader put frames into one buffer. While that is not empty, a further goroutine writes it to
// the socket (write.go). One lock guards the connection and all its streams, and is never held for I/O.
//
// # Invariants
//
//  1. A stream buffers at most Window bytes more than its handler has asked for, and nothing once that is done.
//  2. Messages go into the buffer only while it has room. Until then the stream keeps a small one, and the handler of a
//     large one waits. While the buffer is too full of other frames, nothing is read.
//  3. A stream counts for Config.MaxStreams until its handler is done, even if the client has reset it.
//  4. Every wait for the client has a timeout that ends the connection, except Stream.Await.
package leangrpc
