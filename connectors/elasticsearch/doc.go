// Package elasticsearch is the sink connector that writes records as documents of Elasticsearch or OpenSearch. Its task is a
// table.Writer, which puts the packages below internal together.
//
// # The way of a record
//
//	action    finds the index and the id of a record, and makes the lines of a bulk request
//	indices   creates the index, extends its mapping, and notices if it is lost
//	document  writes the JSON of a value as the mapping needs it, and the id of a key
//	checks    warns if the index will not equal its table
//	versions  completes the external version, so that an older record never replaces a newer one
//	delivery  sends the lines in concurrent requests, and holds their offsets
//
// While no record comes, the task goes on watching its indices (background.go).
//
// # The other packages
//
//	config        the settings, and the names of indices
//	validation    what is checked before a task starts
//	taskenv       what the parts of a task share
//	conditions    what a task reports
//	mapping       the mapping that a schema needs, and whether an index can hold it
//	notes         what the sink stores in the _meta of a mapping
//	cluster       requests, and what their responses mean
//	reload        new indices that replace the old ones
//	searchtarget  the target that takes the place of the task if replica.enabled is set
//
// # Invariants
//
//	I1  An offset is committed only when each record below it is durable, failed, or asked for nothing.
//	I2  A task holds at most max.buffered.records and max.buffered.bytes, and one record more.
//	I3  No secret stands in an error or in the log.
package elasticsearch
