// Package process reads the CPU time and the resident memory of a process, for the benchmarks.
package process
