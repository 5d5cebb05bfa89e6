package mysql

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// The server does not list a table that the user may not read, so a snapshot leaves it out. After a GRANT its changes are sent,
// but not the rows that it had. Such a table is known by being captured and missing from the catalog.

const (
	// unseenTablesInterval is how often the server's tables are compared with the catalog.
	unseenTablesInterval = time.Minute
)

// warnIfUnseen is called with the definition of a table that was missing from the catalog.
func (t *task) warnIfUnseen(table *schema.Table) {
	if t.settings.ReadsRows && t.settings.IsCaptured(table.ID) && !table.IsSequence && !t.tables.Forgotten[table.ID] {
		t.askForSnapshot(table, "it was not among the captured tables that the user could see, so its earlier rows were not sent")
	}
}

// findUnseenTables looks for such tables now and then, since a quiet one never shows in the log.
func (s *stream) findUnseenTables(ctx context.Context, now time.Time) error {
	const maxLagSeconds = 10 // further behind, most would be tables that the log has yet to create
	isCaughtUp := s.isIdle || now.Unix()-s.offset.Seconds < maxLagSeconds
	if !s.settings.ReadsRows || !isCaughtUp || now.Sub(s.searchedTablesAt) < unseenTablesInterval {
		return nil
	}
	s.searchedTablesAt = now

	unseen, err := s.conn.Tables(func(id schema.TableID) bool {
		return s.settings.IsCaptured(id) && s.tables.Catalog.Table(id) == nil && !s.tables.Forgotten[id]
	})
	if err != nil {
		return err
	}

	for _, id := range unseen {
		table, err := s.presentDefinition(ctx, id, s.offset.Position)
		if server.IsTransient(err) {
			return err
		}
		if err == nil { // otherwise its first change tells what is wrong
			s.replaceDefinition(table)
			s.warnIfUnseen(table)
		}
	}
	return nil
}
