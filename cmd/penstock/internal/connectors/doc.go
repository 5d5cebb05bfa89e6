// Package connectors has the commands connector, plugin, dlq and lake. plugin.go is a short example of a command. Each
// group of commands has a type (commands.go). The package exports the [Checker], which penstock doctor also uses.
//
// Invariants:
//
//	I1  Configurations, differences and results of validation are printed without secrets, unless the user asks.
package connectors
