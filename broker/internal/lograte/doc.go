// Package lograte limits how many lines clients can make the broker log. Lines above the limit are counted,
// and the next line of their kind says how many there were.
package lograte
