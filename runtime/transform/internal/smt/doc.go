// Package smt has what single message transforms are written with.
//
// A [Class] is a struct of configuration keys and a function that makes a [Transform] from it. A transform that changes
// structs describes the change to a [Planner], once for each schema, and keeps the [Plan] in a [Cache]. For values
// without a schema it changes an [Object]. An [Editor] combines both.
//
// Nothing but a Class is safe for concurrent use.
package smt
