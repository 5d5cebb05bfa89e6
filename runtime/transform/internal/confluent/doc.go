// Package confluent has the transforms of Confluent that configurations often name. They follow Confluent's
// documentation: the Java classes are not on Maven Central, so no test compares with them.
package confluent
