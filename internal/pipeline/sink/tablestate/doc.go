// Package tablestate has the state that is stored with each table of a target, its format (docs/internals/formats/replica-state.md), and its
// conversion to that of the state machine in package follow. It does no input or output.
package tablestate
