// Package scaffold writes the Go module of a new plugin, for `penstock plugin new`.
//
// The folders source and sink are its templates. They are ordinary packages, so they are compiled and tested with the
// rest of the project. docs/connectors/writing-connectors.md explains the source, and a test compares its code with the template.
package scaffold
