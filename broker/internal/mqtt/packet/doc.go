// Package packet decodes the MQTT packets that clients send, and encodes those that servers send, in versions 3.1, 3.1.1 and 5.
//
// Decoding copies nothing: a packet points into the bytes that it was decoded from. It checks all that needs no state, and its
// error is an *Error with the reason code of version 5. Nothing is allocated by a length that a packet announces.
package packet
