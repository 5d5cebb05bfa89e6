// Package kafkaconnect holds what Penstock knows about the connectors of Kafka Connect, which can't describe themselves. It is the
// only part of the worker that knows connectors by name.
//
//   - javaclasses.go names the Java classes that bundled connectors stand in for.
//   - capabilities.go supplies the capabilities of a connector that declares none, be it a Java class or a plain plugin. It goes
//     by the settings of Debezium's sources and of Confluent's sinks.
package kafkaconnect
