// Package pollspec has what the command line, the worker and the plugins must agree on when a source is read without its log.
// The source of a copy (package copies) is read that way too. docs/internals/formats/polling.md describes the settings.
package pollspec
