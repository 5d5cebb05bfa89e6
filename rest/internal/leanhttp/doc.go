// Package leanhttp serves a client that sends many small POST requests to one URL, with less work for each than
// net/http does.
//
// For every request, net/http starts a goroutine that watches for a disconnect, moves eight deadlines, and allocates a
// context, a header and a response. For a small body that is about as much as the work of the handler. So a [Server] hijacks
// the connection of a request that its owner selects, and serves that request and its repetitions in a loop (loop.go).
// They go to the same handler.
//
// A repetition has the same request line and Host, a small Content-Length, and only plain header fields (request.go). At
// any other request, the loop gives the connection back to net/http with all bytes of that request (handback.go). So the
// loop never refuses a request: net/http alone deals with chunked bodies, Expect, large requests and malformed ones.
//
// For a handler, three things differ. The request is valid only until it returns. The context does not end when the
// client disconnects. The response is sent when it returns, without a guessed Content-Type (response.go).
//
// # Invariants
//
//	I1  The loop serves a request only if net/http would accept it, and would give the handler the same header and body.
//	I2  Each byte of a connection is consumed once: by the loop, or by net/http.
package leanhttp
