// Package offsets encodes and decodes the offset of the PostgreSQL source, and reads those of Debezium.
// docs/formats/postgres.md describes the format.
package offsets
