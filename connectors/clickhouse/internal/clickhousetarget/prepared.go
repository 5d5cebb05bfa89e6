package clickhousetarget

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// A table that a user has prepared keeps its engine, types and constraints, since its staging table is a copy of its definition.
// The sink only renames its columns, and adds those that it lacks. They have no ids, so they are found by their names.

// Survey implements [replica.Adopter].
func (t *Target) Survey(ctx context.Context, name replica.Name) (found replica.Survey, err error) {
	columns, err := t.describe(ctx, name.Table)
	if err != nil {
		return found, err
	}
	found.Columns = namesOf(columns)
	found.HasRows, err = t.client.Search(ctx, "FROM "+t.client.Table(name.Table))
	return found, err
}

// fits reports whether a prepared column holds the values of a replica's column. An integer that is too large for it is refused.
func fits(c replica.Column, native string) bool {
	own, prepared := server.ParseType(c.Native), server.ParseType(native)
	_, isInteger := server.IntegerRanges[prepared.Name]
	switch {
	case c.Type.Kind.IsInteger() && !c.Type.IsUnsigned:
		return isInteger || prepared.Name == "Bool"
	case own.Name == "Float32":
		return strings.HasPrefix(prepared.Name, "Float")
	case own.Name != prepared.Name:
		return false
	case own.Name == "DateTime64":
		return prepared.Scale == own.Scale || prepared.Scale == 3 && c.Type.Unit == time.Millisecond
	}
	return prepared.Scale == own.Scale && prepared.Precision >= own.Precision
}

// ownEngine also matches the replicated engines, whose first arguments are strings.
var ownEngine = regexp.MustCompile(`^\w*ReplacingMergeTree\((?:'[^']*', )*` + server.VersionColumn + ", " + server.DeletedColumn + `\)`)

// fit returns the commands of ALTER TABLE that give a prepared table the columns of a step, or an error if it does not fit.
func (t *Target) fit(ctx context.Context, s *replica.Step) (commands []string, err error) {
	name := s.Table.Name.Table
	present, err := t.describe(ctx, name)
	if err != nil {
		return nil, err
	}
	engines, err := t.client.Query(ctx, "SELECT engine_full FROM system.tables WHERE "+t.isTable("name", name))
	if err != nil || len(engines) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("%w, since somebody has dropped it", replica.ErrNeedsLoad))
	}

	commands, problems := renamesFor(s, present)
	var key []string
	for _, c := range present {
		if c.IsKey {
			key = append(key, c.Name)
		}
	}
	if !ownEngine.MatchString(engines[0][0]) || !slices.Equal(slices.Sorted(slices.Values(key)), slices.Sorted(slices.Values(keyOf(s.Table)))) {
		problems = append(problems, fmt.Sprintf("it needs the columns %[1]s UInt64 and %[2]s UInt8, and ENGINE = ReplacingMergeTree(%[1]s, "+
			"%[2]s) ORDER BY (%s)", server.VersionColumn, server.DeletedColumn, strings.Join(keyOf(s.Table), ", ")))
	}

	for _, c := range s.Table.Columns {
		switch found := columnNamed(present, c.Name); {
		case found == nil:
			commands = append(commands, "ADD COLUMN "+definitionOf(c))
		case !fits(c, found.Native):
			problems = append(problems, fmt.Sprintf("column %s has the type %s, and needs %s", c.Name, found.Native, c.Native))
		}
	}
	return commands, replica.Misfit(problems)
}

// renamesFor returns the commands for the columns that a step renames, and gives the present ones their new names.
func renamesFor(s *replica.Step, present []replica.Column) (commands, problems []string) {
	if s.From == nil {
		return nil, nil
	}

	for _, a := range s.Alterations() {
		if a.From == nil || a.To == nil || a.From.Name == a.To.Name {
			continue
		}
		switch found := columnNamed(present, a.From.Name); {
		case found == nil: // the user has renamed it already
		case found.IsKey, columnNamed(present, a.To.Name) != nil:
			problems = append(problems, fmt.Sprintf("column %s can't be renamed to %s", a.From.Name, a.To.Name))
		default:
			commands, found.Name = append(commands, "RENAME COLUMN "+server.Quote(a.From.Name)+" TO "+server.Quote(a.To.Name)), a.To.Name
		}
	}
	return commands, problems
}

func columnNamed(columns []replica.Column, name string) *replica.Column {
	if i := slices.IndexFunc(columns, func(c replica.Column) bool { return c.Name == name }); i >= 0 {
		return &columns[i]
	}
	return nil
}

// stagePrepared creates the staging table of a prepared table.
func (t *Target) stagePrepared(ctx context.Context, s *replica.Step) error {
	commands, err := t.fit(ctx, s)
	if err != nil {
		return err
	}
	if err := t.copyDefinition(ctx, s.Table); err != nil {
		return err
	}
	return t.alter(ctx, s.Table, commands)
}

// alterPrepared follows a schema change. A column that the source has dropped stays.
func (t *Target) alterPrepared(ctx context.Context, s *replica.Step) error {
	commands, err := t.fit(ctx, s)
	if err != nil {
		return err
	}

	isMirror := s.Table.ColumnWith(replica.RoleOp) == nil && s.Table.ColumnWith(replica.RoleDeleted) == nil
	for _, a := range s.Alterations() {
		if isMirror && a.From == nil && !slices.Contains(commands, "ADD COLUMN "+definitionOf(*a.To)) {
			return fmt.Errorf("%w: it may have other values in the new column %s", replica.ErrNeedsLoad, a.To.Name)
		}
	}
	return t.alter(ctx, s.Table, commands)
}

// withPreparedTypes returns batches whose columns have the types of a prepared table.
func (t *Target) withPreparedTypes(ctx context.Context, of *replica.Table, batches []*replica.Batch) (typed []*replica.Batch, err error) {
	present, err := t.describe(ctx, nameOf(of))
	if err != nil {
		return nil, err
	}

	for _, b := range batches {
		columns := slices.Clone(b.Columns)
		for i, c := range columns {
			found := columnNamed(present, c.Name)
			if found == nil || !fits(c, found.Native) {
				return nil, fmt.Errorf("%w, since somebody has dropped or altered its column %s", replica.ErrNeedsLoad, c.Name)
			}
			columns[i].Native = found.Native
		}
		typed = append(typed, &replica.Batch{Op: b.Op, Columns: columns, Schema: b.Schema, Rows: b.Rows})
	}
	return typed, nil
}

// hasTTL reports whether the rows of a table expire. Its deletes must then keep the values of their rows. A delete with
// only a key has dates in 1970, so it would expire at once, and its row would stay.
func (t *Target) hasTTL(ctx context.Context, of *replica.Table) (bool, error) {
	rows, err := t.client.Query(ctx, "SELECT name FROM system.tables WHERE engine_full LIKE '% TTL %' AND "+t.isTable("name", nameOf(of)))
	return len(rows) > 0, err
}
