// Package fit decides whether a value keeps its meaning when it is written with a schema other than its own, as it is
// with use.latest.version=true. The rules are the same for all formats.
package fit
