// Package transform runs the single message transforms and predicates of Kafka Connect between connectors and
// converters. [New] makes the [Chain] of a connector's configuration.
//
// The classes are in the packages apache, debezium and confluent below internal, and the package smt there has what
// they are written with. They work on encoded values: for each schema a transform makes a plan once, which copies the
// bytes of the fields that do not change. Values without a schema are JSON.
//
// The results are those of the Java classes, which testdata records. docs/transforms.md lists the differences.
//
// # Invariants
//
//	I1  A transform changes the Record that it is given, and never the bytes to which its values refer.
//	I2  A record that a transform can't handle is a data error that names the transform.
//	I3  No transform changes the Origin of a record.
//	I4  The values that a chain returns are valid until its next record.
//	I5  A transform that drops records, changes topics or unwraps events says so as an smt.Shaper; see [Chain.Shape].
package transform
