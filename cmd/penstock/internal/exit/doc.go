// Package exit has the exit codes of the commands, and decides which one an error leads to.
package exit
