// Package protocol protects the process from answers that no real server gives. go-mysql trusts what it reads: it
// panics on a packet that is too short, and allocates memory for as many columns as a result claims to have.
package protocol
