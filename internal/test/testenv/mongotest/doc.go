// Package mongotest starts replica sets of MongoDB for tests and benchmarks.
package mongotest
