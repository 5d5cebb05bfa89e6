// Package stats summarizes the results of repeated benchmark runs.
package stats
