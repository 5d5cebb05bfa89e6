// Package traffic counts the requests to an object store, and bounds how many are in flight.
//
// Stores charge for each request, and a write or a listing costs about twelve times as much as a read. A [Transport] sees the
// requests as the store does, with all pages of a listing, all parts of an upload and all retries. It adds each to the [Counter] of
// its owner, and to the one in the request's context, with which a caller finds out what one operation has cost.
package traffic
