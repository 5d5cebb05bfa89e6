// Package shapes decides which names and columns a table has in a target, and whether a schema change needs a load. A [Shape]
// describes a table, and is never changed once it is stored. A [Designer] makes the next one from a definition of the source.
package shapes
