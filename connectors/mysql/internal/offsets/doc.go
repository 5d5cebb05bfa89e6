// Package offsets encodes and decodes the offset of the MySQL source, and reads those of Debezium. docs/internals/formats/mysql-offset.md
// describes the format.
package offsets
