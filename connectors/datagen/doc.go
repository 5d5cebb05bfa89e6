// Package datagen has two connectors for examples, benchmarks and first steps: the source datagen makes up records, and
// the sink blackhole drops them.
//
// The records of datagen follow an Avro schema, whose members "arg.properties" say which values a field gets.
// That is the notation of Confluent's DatagenConnector. The data sets in the folder quickstarts use it, too.
//
// # Invariants
//
//	I1  A record depends only on the schema, the seed, the number of its task and its own number. So the seed and the
//	    number of the next record are all that an offset needs, and resuming takes no time.
//	I2  A schema that is accepted makes no record with more than maxSize characters and elements.
package datagen

// Version is the version of both connectors.
const Version = "1.0.0"
