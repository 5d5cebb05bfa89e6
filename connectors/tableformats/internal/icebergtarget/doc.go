// Package icebergtarget is the target that keeps replicas as Iceberg tables.
//
// Each step is one commit, which adds a snapshot and sets the table's property with the state. A load that replaces rows goes into a
// branch with its own schema, whose files then replace those of the main one. Rows are deleted by position, through package keyindex.
//
// The writers of a load in ranges only create data files, in any process. The sink adds those in a step; see ranges.go.
//
// A table is renamed in its catalog if that can do it, and is copied otherwise (rename.go). Its partitions and its sort order
// follow the layout of each step (layout.go).
package icebergtarget
