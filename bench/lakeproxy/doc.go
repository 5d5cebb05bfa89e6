// Package lakeproxy stands between the writer of a lake and an S3 server, for the benchmarks.
//
// A [Proxy] delays each request as a cloud's store would, and counts it by its kind. It also hands the metadata that the
// store has accepted to a [Watcher], which works out what each commit to an Iceberg or Delta table contains. So a benchmark
// learns when a change became visible without asking the writer, and without a request of its own.
package lakeproxy
