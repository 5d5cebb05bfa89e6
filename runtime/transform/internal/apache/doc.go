// Package apache has the transforms and predicates that come with Apache Kafka. classes.go lists them.
package apache
