// Package validation checks a configuration of the MySQL source against its server. It changes nothing there.
package validation
