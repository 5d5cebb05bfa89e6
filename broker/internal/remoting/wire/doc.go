// Package wire encodes and decodes RocketMQ's remoting protocol. It believes no length that a client has sent.
//
// Requests and responses are frames, and both sides may send requests. All numbers are big-endian.
//
//	size of the rest  4 bytes
//	encoding          1 byte: 0 for a header in JSON, 1 for a binary header
//	size of header    3 bytes
//	header            the code, the id of the request, flags, a remark, and named fields
//	body              messages (message.go), or JSON
package wire
