// Package golden compares the output of a test with a file in the package's testdata folder. After an intended change,
// run the test with -update, which rewrites the file, and look at the difference before you commit it.
package golden
