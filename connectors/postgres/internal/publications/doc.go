// Package publications compares the captured tables with those that the publications have, and brings the publications and
// replica identities in line.
//
// It never adds a table without a replica identity to a publication that has updates or deletes, since the server would
// refuse those. Only publication.allow.breaking lifts that.
package publications
