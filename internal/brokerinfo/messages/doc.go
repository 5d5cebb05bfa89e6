// Package messages is the contract between the broker, which finds messages and their traces, and the REST interface, which
// serves them. The broker knows no HTTP, and the interface none of the broker's internal packages.
//
// The types are also the JSON of the responses. All their strings are UTF-8, and none may be taken for markup.
package messages
