// Package shapes matches the columns that the WAL names with those of the catalog, which may be newer. It finds a table's
// key, and follows hidden columns through renames.
package shapes
