package clickhousetarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

const statesTable = ownPrefix + "tables"

// Inspect implements [replica.Target].
func (t *Target) Inspect(ctx context.Context, name replica.Name) (exists bool, state replica.State, err error) {
	if err := t.client.Check(ctx, true); err != nil {
		return false, state, err
	}
	if err := t.readYears(ctx); err != nil {
		return false, state, err
	}
	tables, err := t.client.Query(ctx, "SELECT name FROM system.tables WHERE "+t.isTable("name", name.Table))
	if err != nil {
		return false, state, err
	}

	state, err = t.readState(ctx, name)
	return len(tables) > 0, state, err
}

// readState returns the state of a table, which is zero if it has none.
func (t *Target) readState(ctx context.Context, name replica.Name) (state replica.State, err error) {
	rows, err := t.client.Query(ctx, "SELECT toString(revision), state "+t.fromStateOf(name))
	switch {
	case server.IsMissingTable(err):
		err = nil
	case len(rows) > 0:
		state.Data = []byte(rows[0][1])
		state.Revision, err = strconv.ParseInt(rows[0][0], 10, 64)
	}
	return state, err
}

// isTable returns the condition for the rows of a system table that are about one table, whose name they have in a column.
func (t *Target) isTable(column, name string) string {
	return fmt.Sprintf("database = %s AND %s = %s", server.Literal(t.client.Database()), column, server.Literal(name))
}

func (t *Target) fromStateOf(name replica.Name) string {
	return fmt.Sprintf("FROM %s FINAL WHERE name = %s AND %s = 0", t.client.Table(statesTable), server.Literal(name.Table),
		server.DeletedColumn)
}

// begin returns the version for a step (I1), unless the stored state is not the one before it.
func (t *Target) begin(ctx context.Context, s *replica.Step) (version uint64, err error) {
	name := s.Table.Name
	if s.From != nil {
		name = s.From.Name
	}

	query := "SELECT toString(max(revision)), " + server.ClockSQL + " " + t.fromStateOf(name)
	rows, err := t.client.Query(ctx, query)
	if server.IsMissingTable(err) {
		err = t.client.CreateTable(ctx, statesTable, []string{"name String", "revision Int64", "state String"}, []string{"name"})
		if err == nil {
			rows, err = t.client.Query(ctx, query)
		}
	}

	switch {
	case err != nil:
		return 0, err
	case len(rows) == 0:
		return 0, errors.New("the server returns no row for an aggregation. Turn empty_result_for_aggregation_by_empty_set off")
	case rows[0][0] != strconv.FormatInt(s.State.Revision-1, 10):
		return 0, fmt.Errorf("%w, or the server has lost its state", replica.ErrConflict)
	}
	return t.client.VersionAt(rows[0][1])
}

// store stores the state of a table. A zero state removes it.
func (t *Target) store(ctx context.Context, name replica.Name, state replica.State, version uint64) error {
	isDeleted := 0
	if state.Revision == 0 {
		isDeleted = 1
	}
	row, err := json.Marshal([]any{name.Table, state.Revision, string(state.Data), version, isDeleted})
	if err != nil {
		return err
	}

	return t.client.Insert(ctx, server.Insert{
		Table:   statesTable,
		Columns: []string{"name", "revision", "state", server.VersionColumn, server.DeletedColumn},
		Format:  "JSONCompactEachRow",
		Data:    row,
		Key:     []string{"name"},
	})
}

// step runs a change between the check and the storing of the state.
func (t *Target) step(ctx context.Context, s *replica.Step, change func(version uint64) error) error {
	version, err := t.begin(ctx, s)
	if err != nil {
		return err
	}

	if err := change(version); err != nil {
		return unlessChanged(err)
	}
	return t.store(ctx, s.Table.Name, s.State, version)
}

// unlessChanged returns the error of a statement, or ErrNeedsLoad if its table is not as the sink has left it.
func unlessChanged(err error) error {
	if server.IsMissingTable(err) || server.IsMissingColumn(err) {
		return fmt.Errorf("%w, since somebody has dropped or altered it: %w", replica.ErrNeedsLoad, err)
	}
	return err
}
