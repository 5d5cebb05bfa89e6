// Package offsets encodes and decodes the offset of the MySQL source, and reads those of Debezium. docs/formats/mysql.md
// describes the format.
package offsets
