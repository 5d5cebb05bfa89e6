// Package reads declares the requests with which a worker reads the current rows of a replicated table at its source and in a
// target, and has rows sent again. The worker uses a [Client], and each engine has a [Handler].
//
// Unlike a requests.Method, these requests may respond with rows, and most of them refer to the table that their session has opened.
// Package tablescan explains the texts and keys of those rows. docs/internals/formats/table-scan.md has the bytes.
package reads
