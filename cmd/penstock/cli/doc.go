// Package cli keeps the released names of the command line for programs that import them. The commands themselves are in
// the packages below cmd/penstock/internal.
package cli
