// Package trial parses the schemas of users in a child process, before the worker parses them itself. The parsers can't
// be interrupted, and their own limits are estimates. A process can be measured and stopped.
//
// The child is the same executable, started under the name in childName. This package's init function takes it over,
// so every program that can begin a trial can also be its child, and so can every test.
package trial
