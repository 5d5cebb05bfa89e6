// Package naming names the tables and columns of the sink: by table.name.format or a mapping of topics, with or without their
// case, and within the length that the database allows.
package naming
