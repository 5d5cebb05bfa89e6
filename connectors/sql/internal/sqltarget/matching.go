package sqltarget

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// matching says how the rows of a copy go into a table of the user.
type matching struct {
	*Target
	dialect.Matching
}

// typeWithSyntax matches the types without a kind of their own in which a word such as NULL is no value. Any other may be an enum.
var typeWithSyntax = regexp.MustCompile(`^(uuid|inet[46]?|cidr|macaddr8?|(int[48]|num|ts|tstz|date)(multi)?range|` +
	`line|lseg|box|path|polygon|circle|oid|xid8?|pg_lsn|(.*\.)?(hstore|vector|halfvec|sparsevec|cube))$`)

// kindOf returns the [copies.ColumnKind] of a column, or "" if it takes any value.
func kindOf(c *cells.Column) copies.ColumnKind {
	switch {
	case c.Type == "", c.Type == "any":
		return ""
	case c.Kind == table.Bool, c.Declaration == "tinyint(1)", c.Declaration == "bit(1)":
		return copies.BooleanColumn
	case c.Kind.IsNumber(), c.Type == "money":
		return copies.NumberColumn
	case c.Kind.HasDate():
		return copies.TimeColumn
	case c.Kind == table.Time:
		return copies.ClockColumn
	case c.Kind == table.Bits, c.Type == "bit[]", c.Type == "bit varying[]":
		return copies.BitsColumn
	case c.Kind == table.Bytes:
		return copies.BytesColumn
	case c.Kind == table.JSON && !c.IsNullable:
		return copies.RequiredJSONColumn
	case c.Kind == table.JSON:
		return copies.JSONColumn
	case c.Kind == table.String && !typeWithSyntax.MatchString(c.Type):
		return copies.TextColumn
	}
	return copies.OtherColumn
}

// MatchColumns names the columns of text or bytes in a table that a copy replaces. Any other column may still get a new
// type, and so its cells are read as usual.
func (r *Target) MatchColumns(ctx context.Context, t *replica.Table) (copies.MatchedColumns, error) {
	if r.Existing != copies.KeepTypes {
		return copies.MatchedColumns{}, nil
	}
	present, err := r.DB.Describe(ctx, r.DB, r.SQLName(t.Name))
	if present == nil {
		return copies.MatchedColumns{}, r.Explain(err)
	}

	d, matched := r.DB.Dialect, copies.MatchedColumns{Kinds: map[string]string{}}
	for _, c := range t.Columns {
		found := present.Column(c.Name)
		if found != nil && c.Role == "" && (!found.IsNullable || slices.Contains(present.Key, found.Name)) {
			matched.RefusesNull = true
		}
		if found == nil || store.IsConverted(c) {
			continue
		}
		if kind := kindOf(cells.NewColumn(d, *found)); kind == copies.TextColumn || kind == copies.BytesColumn {
			matched.Kinds[c.Source] = kind
		}
	}
	return matched, nil
}

// MatchColumns returns the kinds even if a type does not fit, since a source may then read its cells in another way.
func (a *appender) MatchColumns(ctx context.Context, t *replica.Table) (copies.MatchedColumns, error) {
	m, err := a.match(ctx, t)
	kinds := map[string]string{}
	for i, c := range m.Columns {
		if c == nil {
			continue
		}

		kind := kindOf(c)
		if c.Kind == table.Timestamp && m.Dialect.KeepsTimeSpellings(ctx, &m.Matching, i) {
			kind = copies.TimeTextColumn
		}
		kinds[t.Columns[i].Source] = kind
	}
	return copies.MatchedColumns{Kinds: kinds}, err
}

// match returns a *replica.BlockedError unless the user's table can take the rows. The matching is never nil.
func (a *appender) match(ctx context.Context, t *replica.Table) (*matching, error) {
	r := a.target
	m := &matching{r, dialect.Matching{Table: t, Live: r.QuoteTable(r.SQLName(t.Name)), Staged: r.Quoted(stagingFor(t)), Quote: r.Quote}}
	for _, step := range []func(context.Context) error{m.findTable, m.findColumns, m.findKey} {
		if err := step(ctx); err != nil {
			return m, err
		}
	}
	return m, nil
}

func (m *matching) refuse(format string, args ...any) error {
	return &replica.BlockedError{Err: fmt.Errorf("table %s %s", m.Table.Name, fmt.Sprintf(format, args...))}
}

func (m *matching) findTable(ctx context.Context) error {
	_, stored, err := m.Inspect(ctx, m.Table.Name)
	if err != nil {
		return err
	}
	var state struct{ Owner, Copy string }
	_ = json.Unmarshal(stored.Data, &state) // most tables have none

	switch m.Present, err = m.DB.Describe(ctx, m.DB, m.SQLName(m.Table.Name)); {
	case err != nil:
		return m.Explain(err)
	case m.Present == nil:
		return m.refuse("does not exist.%s Name the table with --as, or leave out --%s to create it", m.nearestTable(ctx), m.Existing)
	case stored.Revision > 0 && state.Copy == "":
		return m.refuse("belongs to a pipeline (%.200s), which would not keep the rows. Add them to its source", state.Owner)
	case state.Copy == "creating":
		return m.refuse("is incomplete, since the copy that creates it has not ended. Run that copy again")
	case m.Present.IsView:
		return m.refuse("is a view. Name its table with --as")
	case !m.Present.HasTransactions:
		return m.refuse("has no transactions, so a failure would leave some of the rows. Alter it to ENGINE=InnoDB")
	}
	return nil
}

// nearestTable returns a sentence with the table whose name is most alike, or "".
func (m *matching) nearestTable(ctx context.Context) string {
	rows, _ := m.Dialect.TablesNear(ctx, m.Table.Name) // the message can do without
	byName := map[string]replica.Name{}
	for _, row := range rows {
		if _, isKnown := byName[row[1]]; !strings.HasPrefix(row[1], store.OwnPrefix) && (!isKnown || row[0] == m.Table.Name.Namespace) {
			byName[row[1]] = replica.Name{Namespace: row[0], Table: row[1]}
		}
	}
	if len(byName) == 0 {
		return ""
	}
	return fmt.Sprintf(" The nearest is %s.", byName[nearestName(m.Table.Name.Table, slices.Sorted(maps.Keys(byName)))])
}

// nearestName returns one of some names, which must not be empty.
func nearestName(name string, names []string) string {
	nearest, _ := connectapi.Nearest(strings.ToLower(name), names)
	return cmp.Or(nearest, names[0])
}

func (m *matching) errNoColumn(name, remedy string) error {
	return m.refuse("has no column %q. The nearest is %q. %s", name, nearestName(name, fullschema.ColumnNames(m.Present)), remedy)
}

func (m *matching) findColumns(ctx context.Context) (problem error) {
	ofJSON, err := m.Dialect.JSONColumns(ctx, m.Present)
	if err != nil {
		return m.Explain(err)
	}

	d := m.DB.Dialect
	m.Columns = make([]*cells.Column, len(m.Table.Columns))
	for i, c := range m.Table.Columns {
		found := m.Present.Column(c.Name)
		switch {
		case c.Role != "", found == nil && c.Name == streamspec.ShardColumn:
			continue
		case found == nil:
			return m.errNoColumn(c.Name, "Rename the source's column, leave it out, or add it to the table")
		case m.indexOf(found.Name) >= 0:
			return m.refuse("has only one column %q, and the source has it in two spellings. Leave one out", found.Name)
		}

		column := cells.NewColumn(d, *found)
		if slices.Contains(ofJSON, column.Name) {
			column.Kind = table.JSON
		}
		if m.Columns[i] = column; problem == nil && !m.takes(column, c) {
			problem = m.refuse("has the type %s in column %s, which can't take the source's %s. Convert the values in the source",
				column.Declaration, column.Name, c.Type)
		}
	}
	return problem
}

// takes reports whether a column can take the source's kind of values. Each of them is checked later.
func (m *matching) takes(present *cells.Column, c replica.Column) bool {
	isNumber := (c.Type.Kind.IsNumber() || c.Type.Kind == table.Bool) && kindOf(present) == copies.NumberColumn
	return isNumber || cells.TakesRaw(m.DB.Dialect, c.Type, present) || columntypes.IsDeclaredAs(c.Type, present.Type) || m.Holds(present, c)
}

// indexOf returns the index of the source's column that goes into one of the table, or -1.
func (m *matching) indexOf(name string) int {
	return slices.IndexFunc(m.Columns, func(c *cells.Column) bool { return c != nil && c.Name == name })
}

func (m *matching) findKey(ctx context.Context) error {
	if m.Existing != copies.Upsert {
		return nil
	}

	key := m.Present.Key
	if len(m.upsertKey) > 0 {
		key = nil
	}
	for _, name := range m.upsertKey {
		if m.Present.Column(name) == nil {
			return m.errNoColumn(name, "Correct --key")
		}
		key = append(key, m.Present.Column(name).Name)
	}
	if len(key) == 0 {
		return m.refuse("has no primary key. Name the columns of a unique index with --key")
	}

	for _, name := range key {
		if m.Key = append(m.Key, m.indexOf(name)); m.indexOf(name) < 0 {
			return m.refuse("has the key column %s, which the source lacks. Choose other columns with --key, or use --append", name)
		}
	}

	indexes, err := catalog.UniqueIndexes(ctx, m.DB, m.DB.Dialect, m.Present.Name)
	isWithinKey := func(index []string) bool {
		return len(index) > 0 && !slices.ContainsFunc(index, func(name string) bool { return !slices.Contains(key, name) })
	}
	if err != nil || slices.ContainsFunc(append(slices.Collect(maps.Values(indexes)), m.Present.Key), isWithinKey) {
		return m.Explain(err)
	}
	return m.refuse("has no unique index on (%s). Create one, or correct --key", strings.Join(key, ", "))
}

// createStaging returns the statements that create the staging table. It has a key only where its writers need one.
func (m *matching) createStaging(ctx context.Context) ([]string, error) {
	staged := stagingFor(m.Table)
	collations, err := m.Dialect.Collations(ctx, m.DB, m.Present.Name)
	staged.Columns = withTypesOf(m.Dialect, staged.Columns, m.Columns, collations)

	if m.HasServers {
		return m.Dialect.CreateTable(staged), m.Explain(err)
	}
	return m.Dialect.CreateStaging(staged), m.Explain(err)
}
