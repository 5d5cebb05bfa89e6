// Package connectpb contains the messages that a worker and a plugin exchange, and the gRPC codec for them.
//
// The messages are generated from connect.proto; docs/internals/formats/plugin-protocol.md describes the protocol. The
// generated code copies the rows of a batch whenever it encodes or decodes one. So the streams of tasks use
// [Frame] in place of the generated messages, and [Codec] encodes frames. Rows stay in pooled buffers
// ([Buffers]) on their whole way.
//
// The parts:
//
//   - frame.go: Frame; the documentation of package serve explains who owns the memory of its rows
//   - codec.go: the codec
//   - batch.go and nextoffset.go: the encoding of a batch, written by hand
//   - limits.go: how large a received message may be
//   - bufferpool.go: the pool of buffers
//   - handshake.go: environment variables and versions that a worker and its plugins agree on
//
// Invariants
//
//	I1  A Frame is encoded as the generated message would be, so that a plugin in another language can use an ordinary
//	    protobuf library.
//	I2  Rows that were sent in a Frame belong to the codec, which returns them to the pool. Rows of a received Frame
//	    are valid until Release.
package connectpb

//go:generate ./generate.sh
