package mysql

import (
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// maxVerified limits the verified definitions that are remembered.
const maxVerified = 10_000

var errRebuiltLater = errors.New("the server has another definition, but has rebuilt the table since without logging it")

// verifyForRows returns the definition for rows that the known one fits. It is called for each new table map, because
// the server gives a table a new number when it is altered, even if the statement is not logged.
func (s *sender) verifyForRows(
	ctx context.Context, known *schema.Table, fits func(*schema.Table) bool,
) (*schema.Table, error) {
	// A stream that is behind does not ask again for rows that were already logged when it last asked.
	if known.IsSequence || s.conn.Order.IsBefore(s.commit.Start, s.verified[known]) {
		return known, nil
	}
	began := time.Now()
	end, err := s.conn.LogEnd()
	if err != nil {
		return nil, err
	}
	roundTrip := time.Since(began)

	table, err := s.verify(ctx, known, fits)
	switch {
	case server.IsTransient(err) || ctx.Err() != nil:
		return nil, errors.Join(err, ctx.Err())
	case err == nil, errors.Is(err, errChangedLater), server.IsMissing(err):
	default:
		s.warnOfUnverified(known.ID, err)
	}

	if len(s.verified) >= maxVerified {
		clear(s.verified)
	}
	if !errors.Is(err, errRebuiltLater) { // otherwise the next table map may be from after the change
		s.verified[table] = end
	}
	if maxTables := s.burst.note(began, roundTrip); maxTables > 0 {
		s.verifyAhead(ctx, end, maxTables)
	}
	return table, nil
}

// verifyDoubtful verifies the definitions that a statement has made, if it may have had another effect than it says:
//
//   - MySQL also logs a CREATE TABLE IF NOT EXISTS that has done nothing, and the catalog may lack the table.
//   - An ALTER TABLE may be about a temporary table that was created before the stream began.
//   - For a copy of a temporary table, the server logs a CREATE TABLE without the character set.
func (s *sender) verifyDoubtful(ctx context.Context, query binlog.Query, changes []schema.Change) error {
	mayHaveDoneNothing := query.IsConditionalCreate() && !s.conn.Dialect.IsMariaDB
	if !mayHaveDoneNothing && !query.UsesTemporaryTable {
		return nil
	}

	for _, change := range changes {
		known := s.tables.Catalog.Table(change.ID)
		if known == nil || !s.settings.NeedsDefinition(change.ID) {
			continue
		}

		_, err := s.verify(ctx, known, func(*schema.Table) bool { return true })
		if server.IsTransient(err) {
			return err
		}
		if err != nil {
			s.warnOfUnverified(change.ID, err)
		}
	}
	return nil
}

// verify compares a definition with the server's. It replaces it if the server's differs, fits, and seems to have been
// valid at this transaction (I3). It returns the definition to use, even with an error.
func (s *sender) verify(ctx context.Context, known *schema.Table, fits func(*schema.Table) bool) (*schema.Table, error) {
	present, err := s.conn.DefinitionUnlessLocked(known.ID)
	if err != nil || known.ReadsLike(present.Table) || !fits(present.Table) {
		return known, err
	}
	if err := s.checkUnchanged(ctx, known.ID); err != nil {
		return known, err
	}

	s.log.Warn("the server has another definition of a table than the binlog has led to, and it is used from here on. "+
		"If the table was altered without the binlog after this position, the events up to then are wrong: "+
		"take a new snapshot of it", "table", known.ID.String(), "position", s.origin.position.String(),
		"history", known.String(), "server", present.Table.String())
	s.status.ShowWrongRows(conditions.DefinitionDiffers, schema.ToCDC(known.ID), relational.Resync,
		"it was altered without the binlog, so some events may have values under wrong names")
	s.replaceDefinition(present.Table)
	return present.Table, nil
}

// checkUnchanged returns an error if the log or the server shows that a table has changed after this transaction.
func (s *sender) checkUnchanged(ctx context.Context, id schema.TableID) error {
	effect, err := s.effectAfter(ctx, id, s.commit.End)
	switch {
	case err != nil:
		return err
	case effect == server.Changed:
		return errChangedLater
	case effect == server.Touched: // that statement may have rebuilt it, so its age says nothing
		return nil
	}

	// The transaction's time is when a statement began, which may itself have built the table.
	if len(s.commit.Definitions) > 0 {
		return nil
	}
	isNewer, err := s.conn.WasBuiltAfter(id, s.commit.Seconds)
	if isNewer {
		return errRebuiltLater
	}
	return err
}

func (s *sender) warnOfUnverified(id schema.TableID, reason error) {
	s.log.Warn("the server cannot confirm the definition of a table, so that of the schema history is used",
		"table", id.String(), "position", s.origin.position.String(), "reason", reason)
}

// replaceDefinition corrects a definition, and discards the chunk that was read with the old one.
func (s *stream) replaceDefinition(table *schema.Table) {
	s.correctDefinition(table)
	s.discardChunk(func(id schema.TableID) bool { return id == table.ID })
}
