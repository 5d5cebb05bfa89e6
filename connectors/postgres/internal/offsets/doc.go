// Package offsets encodes and decodes the offset of the PostgreSQL source, and reads those of Debezium.
// docs/internals/formats/postgres-offset.md describes the format.
package offsets
