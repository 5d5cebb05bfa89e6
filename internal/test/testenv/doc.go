// Package testenv starts real servers for tests: MariaDB, MySQL, PostgreSQL, Elasticsearch, Apicurio, Apache Kafka and its
// Connect, and Penstock itself. They use free ports of 127.0.0.1 and temporary folders. The package also runs Kafka's client
// programs, and reads the files of the lake connector.
//
// The functions whose names begin with Shared return a server that all tests of a package use; Main stops it after the
// last one. The other functions say who stops their servers.
//
// If one of the common servers is not installed, the test fails and says "run make deps". Tests install the others
// themselves, with Need. With go test -short, tests that need servers are skipped.
//
// Only tests, benchmarks and the demo use this package.
package testenv
