// Package copysync has the commands copy and sync, which run a pipeline on a server in their own process. copy copies
// tables once, and with --replace it replaces existing tables (copy.go) and files (copyfiles.go). It can also add rows to
// existing tables (copyupsert.go). sync also follows the changes.
package copysync
