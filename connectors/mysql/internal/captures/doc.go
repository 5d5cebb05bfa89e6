// Package captures knows the tables at the task's position, and makes the [Capture] that turns the rows of each into events.
// It applies DDL to the catalog, lets masks follow renames and copies, and tells whether ALTER TABLE has changed rows.
package captures
