// Package streamspec has the settings of the connectors that write and read table streams (package streamformat). The pipeline's
// compiler writes these settings, and the engines in the packages source and sink carry them out.
//
// The largest setting is a list of [Rule]s, which select tables, and filter, mask and rename their columns. [Hiding] remembers which
// columns earlier rules have hidden, so that an edit of the rules reveals no column by accident.
package streamspec
