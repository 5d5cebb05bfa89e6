// Package validation checks a configuration of the PostgreSQL source against its server. It changes nothing there.
package validation
