// Package history writes and reads the schema history: the definitions of tables, as chains of records in a topic. Its
// [Index] finds the records for an offset that names none.
package history
