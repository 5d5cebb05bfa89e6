// Command transforms measures common chains of transforms, beside the classes of Kafka and Debezium.
//
// Both get the same records, in the form that their transforms work on: encoded rows here, and objects in Java. So the
// times contain no converter. That favours Java for values without a schema: its converter has parsed them into maps,
// while ours are still text.
package main
