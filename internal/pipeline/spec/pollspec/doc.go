// Package pollspec has what the command line, the worker and the plugins must agree on when a source is read without its log: for
// polling, and for penstock copy. docs/internals/formats/polling.md describes the settings.
package pollspec
