// Package audit writes the audit log: files of JSON lines about failed logins, denials and administrative changes.
// docs/internals/formats/access.md describes them.
//
// Changes are written with [Log.Write], which returns when the line is on disk. Whatever a client can cause at will is
// given to [Log.Note], which never waits: equal events are counted, and only so many lines a second are written.
//
// Each line has a number, and the hash of the line before it. So [Verify] finds lines that were changed or removed.
package audit
