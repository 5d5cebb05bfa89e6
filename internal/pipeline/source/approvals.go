package source

import (
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Package rules decides which columns wait for an approval. This file keeps that in the catalog, shows it in the status, and
// takes the approvals.

// noteWaits is called before the rules are applied to a table. The table gets another epoch if a column has stopped waiting.
func (set *Streams) noteWaits(t *sourceTable) {
	if set.rules.NoteWaits(&t.Table) {
		t.digest = ""
		set.tables.store.note(t)
		set.tables.copies.update(&t.Table)
	}
}

// reportOn returns what the status says about the columns of a stream's members.
func (set *Streams) reportOn(s *tableStream) string {
	var report streamformat.ColumnReport
	for _, t := range s.members {
		report.AddWaiting(set.rules.WaitingIn(&t.Table))
	}
	return report.Encode()
}

// reportOnDocuments is like reportOn for the tables of some documents. It leaves out the waiting columns that they do not take.
func (set *Streams) reportOnDocuments(d *joined.Document) string {
	var report streamformat.ColumnReport
	for _, t := range set.tablesOf(d) {
		for _, c := range set.rules.WaitingIn(&t.Table) {
			if t.stream.obstacle.cause != "" || d.Spec.Takes(t.Name, c.Name) {
				report.AddWaiting([]streamformat.WaitingColumn{c})
			}
		}
	}
	return report.Encode()
}

// tablesOf returns the tables that some documents are made of.
func (set *Streams) tablesOf(d *joined.Document) (tables []*sourceTable) {
	for _, joinedTable := range set.documents.TablesOf(d) {
		if t := set.tables.byName[joinedTable.Name]; t.stream != nil {
			tables = append(tables, t)
		}
	}
	return tables
}

// Approve ends the wait of the columns with some names, in the streams with some topics. Their tables are resynced.
func (set *Streams) Approve(topics, columns []string) {
	if len(topics) == 0 { // an approval is never for all tables
		return
	}

	for _, s := range set.withTopics(topics) {
		tables := s.members
		if s.document != nil {
			tables = set.tablesOf(s.document)
		}
		for _, t := range tables {
			if set.rules.Approve(&t.Table, columns) {
				set.tables.touch(t)
			}
		}
	}
	set.settle()
}
