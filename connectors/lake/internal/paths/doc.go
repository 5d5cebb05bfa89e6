// Package paths decides where a record's file lies.
//
// A [Partitioner] finds the folder of a record by its partition, its fields or its time. A [Namer] makes the path of a file:
// {topic}/{folder}/{topic}+{partition}+{first offset}, or what Aiven's template says. The first topic is the one that
// transforms have left, and the second the one from which the records were consumed.
//
// Names and values in a path are percent-encoded. No path leaves the location, whatever topics, fields and values are called.
package paths
