package clickhousetarget

import (
	"context"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// A user may add TTLs, projections and constraints to a table that the sink has created. The staging table of such a table is a
// copy of its definition, whose columns are then altered. The server can't alter a sorting key, so a table that needs another
// key or layout pauses instead. So does a table with materialized views, which would miss the rows that go into the staging table.

const (
	ownClauses = "the TTLs, projections or constraints that somebody has added in the target"
	dropRemedy = "Remove those, and add them again after the resync"
)

var (
	quotedText = regexp.MustCompile("'(?:[^'\\\\]|\\\\.)*'|`(?:[^`\\\\]|\\\\.)*`")
	ownClause  = regexp.MustCompile(`[ (](TTL|PROJECTION|CONSTRAINT) `)
)

// liveTable describes the table that a load will replace.
type liveTable struct {
	columns       []replica.Column
	comment       string
	views         string // the names of the materialized views that read its inserts
	hasOwnClauses bool
}

func (t *Target) readLiveTable(ctx context.Context, name replica.Name) (live liveTable, err error) {
	const query = "SELECT create_table_query, comment, arrayStringConcat(dependencies_table, ', ') FROM system.tables WHERE "
	rows, err := t.client.Query(ctx, query+t.isTable("name", name.Table))
	if err != nil || len(rows) == 0 {
		return live, err
	}

	live.comment, live.views = rows[0][1], rows[0][2]
	if live.hasOwnClauses = ownClause.MatchString(quotedText.ReplaceAllString(rows[0][0], "''")); live.hasOwnClauses {
		live.columns, err = t.describe(ctx, name.Table)
	}
	return live, err
}

// isSortedLike reports whether the table has the sorting key and the partitions of another.
func (live liveTable) isSortedLike(of *replica.Table) bool {
	layout, wanted := "", sortingKey(of, of.Arrangement)
	if strings.HasPrefix(live.comment, layoutPrefix) {
		layout = live.comment
	}

	present := slices.DeleteFunc(slices.Clone(live.columns), func(c replica.Column) bool { return !c.IsKey })
	differs := func(c replica.Column) bool {
		next := columnNamed(of.Columns, c.Name)
		return !slices.Contains(wanted, c.Name) || next.ID != c.ID || next.Native != c.Native
	}
	return layout == commentFor(of.Arrangement) && len(present) == len(wanted) && !slices.ContainsFunc(present, differs)
}

// alterationsFor returns what the columns of the sink have to become for another table. A user's own columns have no IDs, and stay.
func (live liveTable) alterationsFor(of *replica.Table) (alterations []replica.Alteration) {
	withID := func(columns []replica.Column, id string) *replica.Column {
		if i := slices.IndexFunc(columns, func(c replica.Column) bool { return c.ID == id }); i >= 0 {
			return &columns[i]
		}
		return nil
	}

	for _, c := range live.columns {
		if c.ID != "" && withID(of.Columns, c.ID) == nil {
			alterations = append(alterations, replica.Alteration{From: &c})
		}
	}
	for _, c := range of.Columns {
		alterations = append(alterations, replica.Alteration{From: withID(live.columns, c.ID), To: &c})
	}
	return alterations
}

// checkOwnObjects returns an error if a load would lose a user's objects, or pass them by.
func (t *Target) checkOwnObjects(ctx context.Context, s *replica.Step) error {
	if isLoadedInPlace := s.Table.ColumnWith(replica.RoleDeleted) != nil; isLoadedInPlace {
		return nil
	}

	switch live, err := t.readLiveTable(ctx, s.From.Name); {
	case err != nil:
		return err
	case live.views != "":
		return s.LosesObjects("those rows for the materialized views "+live.views,
			"Drop the views, and create and fill them again after the resync. A refreshable view needs none of that")
	case live.hasOwnClauses && !s.Table.IsPrepared && !live.isSortedLike(s.Table):
		return s.LosesObjects(ownClauses+", since it needs another sorting key", dropRemedy)
	}
	return nil
}

// stageLike creates a staging table with the definition of the live one, and gives it the columns of a step.
func (t *Target) stageLike(ctx context.Context, s *replica.Step, live liveTable) error {
	commands, err := commandsFor(live.alterationsFor(s.Table), live.columns, nil)
	if err != nil {
		return err
	}
	if live.comment != "" {
		commands = append(commands, "MODIFY COMMENT "+server.Literal(live.comment))
	}

	if err := t.copyDefinition(ctx, s.Table); err != nil {
		return err
	}
	err = t.alter(ctx, s.Table, commands)
	if err == nil || ctx.Err() != nil || connectapi.KindOf(err) == connectapi.Transient || server.IsDenied(err) {
		return err
	}
	return s.LosesObjects(ownClauses+", since they do not suit its new columns: "+err.Error(), dropRemedy)
}

// copyDefinition creates a staging table with the definition that its table has now.
func (t *Target) copyDefinition(ctx context.Context, staged *replica.Table) error {
	return t.client.Exec(ctx, "CREATE TABLE "+t.client.Table(nameOf(staged))+" AS "+t.client.Table(staged.Name.Table))
}
