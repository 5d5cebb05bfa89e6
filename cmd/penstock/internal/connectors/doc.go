// Package connectors has the commands connector, plugin, dlq and lake. plugin.go is a short example of a command. The
// package exports the checks of connectors that penstock doctor also makes.
//
// Invariants:
//
//	I1  Configurations, differences and results of validation are printed without secrets, unless the user asks.
package connectors
