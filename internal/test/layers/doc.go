// Package layers holds a test of the import rules in DESIGN.md ("Packages"): a package imports only from layers below
// its own, packages of one folder keep their order, every package has a package comment, and some modules must not be
// linked at all.
package layers
