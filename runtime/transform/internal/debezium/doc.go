// Package debezium has the transforms that come with Debezium. classes.go lists them.
//
// Most of them only change events: values whose schema has a name that ends with ".Envelope". Other records, such as
// heartbeats, pass as they are.
package debezium
