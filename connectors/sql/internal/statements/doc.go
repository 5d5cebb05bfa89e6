// Package statements writes the SQL that inserts, upserts, updates and deletes rows, in each dialect. It runs nothing.
// Values are always parameters, and names are always in quotes.
package statements
