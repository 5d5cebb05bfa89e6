// Package upgrade lists the formats in which Penstock stores data, and the code that reads the data of earlier releases.
//
// A new release starts on the data of any earlier one. It always writes the latest version of a format, reads all earlier
// versions, and refuses a later one. Of earlier programs, only the binaries of plain connectors keep running. Any
// other plugin speaks the worker's pipeline protocol.
//
// # Find a reader
//
//   - formats.go has each format that has several versions, with what each version added, the release that first wrote it, and
//     the function that reads all of them.
//   - unchanged.go has the formats that are still in their first version, with their readers.
//   - migrations.go has the code for old data that no version number tells apart, such as values that a release stored wrongly.
//
// A reader stays beside its writer, since both need the same private types. So these lists only name the code, and a test checks
// that the names exist. The exception is conditions.go, which holds the reader of conditions of version 1: it knows the messages
// of connectors, which nothing else in the worker may.
//
// # Change a format
//
//  1. Raise its version in the writer, unless all earlier releases can ignore the change.
//  2. Have the reader convert the earlier versions, and keep an example of the last one in the package's testdata.
//  3. Add the version to formats.go with the release Unreleased, and describe it in docs/internals/formats.
//
// At a release, add its commit to formats.go, put it in the place of Unreleased, and record its data in internal/test/compat.
package upgrade
