// Package clusters has the tests in which Penstock works with other Kafka clusters and with stream processors: the
// replicator beside MirrorMaker 2, Kafka Streams and Flink SQL.
package clusters
