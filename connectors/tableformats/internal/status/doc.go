// Package status tells users what a task does, and what its tables may lack. It reports most conditions once for each table, and
// resolves those that a new snapshot fixes (resync.go).
package status
