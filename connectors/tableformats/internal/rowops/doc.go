// Package rowops says what a record asks of a table: a new row, a changed one, a delete or a truncation.
//
// table.Reader of the SDK finds out which records are envelopes or flattened events. With the write mode auto, all others are
// appended, unless their table has id columns.
package rowops
