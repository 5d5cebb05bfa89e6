// Package compat checks that this tree is compatible with each release. It has only tests.
//
// Each folder in testdata is the baseline of one release, and is named after its commit. It has:
//
//   - the export data of the Go modules, which apidiff compares with this tree
//   - lists of facts about routes, commands, settings, metrics and the plugin protocol, which must still hold
//   - archives of data that the release has stored, each with the facts that the release itself showed after it had
//     continued from that archive
//
// The tests observe the built binaries from outside, so a refactoring does not change them. With the flag -record they
// write a new baseline before they compare. docs/compatibility.md explains when and how to do that.
package compat
