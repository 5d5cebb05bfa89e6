package sqltarget

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// sessionTarget is the target of a session, which only works on tables that a task has created.
type sessionTarget struct{ *Target }

// Inspect does not connect to a file of SQLite that is missing, since that would create it.
func (t sessionTarget) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	if t.DB.IsMissingFile() {
		return false, replica.State{}, nil
	}
	return t.Target.Inspect(ctx, name)
}

// InspectGroup does not connect to a missing file either.
func (t sessionTarget) InspectGroup(ctx context.Context, names []replica.Name) ([]replica.Inspection, error) {
	if t.DB.IsMissingFile() {
		return make([]replica.Inspection, len(names)), nil
	}
	return t.Target.InspectGroup(ctx, names)
}

// FindCutoverMark does not connect to a missing file either.
func (t sessionTarget) FindCutoverMark(ctx context.Context, name replica.Name) (*replica.CutoverMark, error) {
	if t.DB.IsMissingFile() {
		return nil, nil
	}
	return t.Target.FindCutoverMark(ctx, name)
}

// printedTypes are the names that the databases print for some of the types that the sink declares.
var printedTypes = map[string]string{
	"int":         "integer",
	"decimal":     "numeric",
	"time":        "time without time zone",
	"timetz":      "time with time zone",
	"timestamp":   "timestamp without time zone",
	"timestamptz": "timestamp with time zone",
	"json":        "longtext", // MariaDB
}

// CheckColumns implements [replica.Scanner].
func (r *Target) CheckColumns(ctx context.Context, t *replica.Table, columns []replica.Column) error {
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(t))
	if description == nil {
		return cmp.Or(r.Explain(err), error(tablescan.ErrMissing))
	}
	return r.compareColumns(description, t, columns)
}

// compareColumns returns an error unless the description of a table has some of its columns, with their types.
func (r *Target) compareColumns(description *sqldb.Table, t *replica.Table, columns []replica.Column) error {
	for _, c := range columns {
		if lacksColumn(t, c) {
			continue
		}
		found := description.Column(c.Name)
		if found == nil {
			return fmt.Errorf("%w: it lacks the column %s", tablescan.ErrAltered, c.Name)
		}

		if t.IsFull { // its types follow the source's catalog
			continue
		}
		if t.IsPrepared || isConverted(c) {
			if !r.holdsIn(t, cells.NewColumn(r.DB.Dialect, *found), c) {
				return fmt.Errorf("%w: its column %s has the type %s, and the source has %s", tablescan.ErrAltered, c.Name, found.Declaration, c.Type)
			}
			continue
		}
		if store.HasVariableLength(c) && description.Column(store.KeyHashColumn) != nil {
			c.Native = map[string]string{cells.KeyText: "LONGTEXT", cells.KeyBytes: "LONGBLOB"}[c.Native]
		}

		declaration, _, _ := strings.Cut(c.Native, " CHARACTER SET")
		name, size, scale := sqldb.ParseType(declaration)
		element, brackets, _ := strings.Cut(name, "[")
		hasName := found.Type == name || strings.TrimSuffix(found.Type, "[]") == printedTypes[element] &&
			strings.HasSuffix(found.Type, "[]") == (brackets != "")
		hasDigits := scale < 0 || found.Size == size && found.Scale == scale
		if canBeRetyped := r.DB.Dialect != sqldb.SQLite; canBeRetyped && (!hasName || !hasDigits) {
			return fmt.Errorf("%w: its column %s has the type %s, and not %s", tablescan.ErrAltered, c.Name, found.Declaration, c.Native)
		}
	}
	return nil
}

// Scan implements [replica.Scanner].
func (r *Target) Scan(
	ctx context.Context, t *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	where := func(stored []replica.Column) string { return r.whereClause(stored, f) }
	return r.scan(ctx, t, columns, rowChoice{where: where}, emit)
}

// RangeRows implements [replica.RangeScanner]. The table's primary key must begin with the column, and that must hold only whole
// numbers. A user may have created the table in another way.
func (r *Target) RangeRows(ctx context.Context, t *replica.Table, column int) (int64, error) {
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(t))
	if description == nil {
		return 0, cmp.Or(r.Explain(err), error(tablescan.ErrChanged))
	}
	c := t.Columns[column]
	found := description.Column(c.Name)
	if found == nil || len(description.Key) == 0 || description.Key[0] != c.Name {
		return 0, nil
	}

	kind := cells.NewColumn(r.DB.Dialect, *found).Kind
	isWholeNumber := kind.IsInteger() || kind == table.Decimal && found.Size > 0 && found.Scale <= 0
	isCastInScopes := r.DB.Dialect == sqldb.SQLite && c.Type.Kind == table.Decimal // so no index is used
	if !isWholeNumber || isCastInScopes {
		return 0, nil
	}
	return 1, nil
}

// rowChoice says which rows a scan reads.
type rowChoice struct {
	where func([]replica.Column) string // returns a clause WHERE for the columns as the table has them

	// isKeyRange keeps PostgreSQL from reading the whole table for each range, as it may if the table has no statistics, or if its
	// rows are not stored in the order of the key.
	isKeyRange bool
}

// scan is Scan for some rows.
func (r *Target) scan(
	ctx context.Context, t *replica.Table, columns []replica.Column, rows rowChoice, emit func(*tablescan.Row) error,
) error {
	d := r.DB.Dialect
	var selected []string
	var decoders []cells.Decoder
	for _, c := range columns {
		selected = append(selected, cells.Selection(d, c.Name, c.Type))
		decoders = append(decoders, cells.NewDecoder(d, r.usualType(c), c.Type))
	}
	var described *catalog.Table
	var err error
	hasForms := slices.ContainsFunc(columns, func(c replica.Column) bool { return c.Forms != "" })
	if hasChosenTypes(t) || t.IsFull || hasForms {
		if described, err = r.describeForScan(ctx, t); err != nil {
			return err
		}
	}

	if hasChosenTypes(t) || t.IsFull {
		columns = slices.Clone(columns)
		for i, c := range columns {
			found := described.Description.Column(c.Name)
			if found == nil {
				return tablescan.ErrChanged
			}
			present, native := described.Columns[found.Name], r.usualType(c)
			selected[i], decoders[i] = cells.PreparedReading(d, c.Type, native, present)
			if columns[i].Name, columns[i].Native = present.Name, present.Declaration; !cells.ComparesAs(d, c.Type, native, present) {
				columns[i].Native = "" // the database can't compare it with the source's values
			}
		}
	}
	var exact exactScan
	if hasForms {
		exact, selected = r.newExactScan(described, columns, selected, decoders)
	}

	query := "SELECT " + strings.Join(selected, ", ") + " FROM " + r.Quoted(t) + rows.where(columns)
	if d == sqldb.PostgreSQL && rows.isKeyRange {
		query = "SET LOCAL enable_seqscan = off; " + query
	}

	var row tablescan.Row
	each := func(stored [][]byte) error {
		row.Reset()
		for i, cell := range stored[:len(columns)] {
			if cell == nil {
				row.AddNull()
			} else {
				row.Add(decoders[i](row.Buffer(), cell))
			}
		}
		exact.addTo(&row, stored)
		return emit(&row)
	}

	if d == sqldb.PostgreSQL {
		err = r.selectFromPostgreSQL(ctx, query, each)
	} else {
		err = r.selectCells(ctx, query, len(selected), each)
	}
	switch sqldb.Classify(err) {
	case sqldb.Missing:
		return tablescan.ErrChanged
	case sqldb.Away:
		return r.Explain(err)
	}
	return err
}

// whereClause returns the clause that leaves out most rows which a filter refuses, or "".
func (r *Target) whereClause(columns []replica.Column, f *tablescan.Filter) string {
	d := r.DB.Dialect
	lookup := f.Lookup(func(column int, t *table.Type) bool {
		isTextOfNumber := t.Kind == table.Decimal && !strings.Contains(columns[column].Native, "(") && d != sqldb.PostgreSQL
		return columns[column].Native != "" && !isTextOfNumber && (d != sqldb.SQLite || !t.Kind.HasDate() && t.Kind != table.Decimal)
	})
	if lookup == nil {
		return ""
	}

	var names, typed []string
	for i, column := range lookup.Columns {
		names = append(names, d.Quote(columns[column].Name))
		typed = append(typed, fmt.Sprintf("CAST(column%d AS %s)", i+1, columns[column].Native))
	}
	values := lookup.List(func(i int, text string) string { return cells.Literal(d, lookup.Types[i], text) })

	switch d {
	case sqldb.PostgreSQL:
		values = "SELECT " + strings.Join(typed, ", ") + " FROM (VALUES " + values + ") wanted"
	case sqldb.SQLite:
		values = "SELECT * FROM (VALUES " + values + ")"
	}
	return " WHERE (" + strings.Join(names, ", ") + ") IN (" + values + ")"
}

// selectFromPostgreSQL passes on the texts that the server sends. That is twice as fast as database/sql.
func (r *Target) selectFromPostgreSQL(ctx context.Context, query string, each func([][]byte) error) error {
	const settings = "SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; " +
		"SET LOCAL IntervalStyle = postgres; "
	conn, err := r.DB.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	return conn.Raw(func(raw any) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		results := raw.(*stdlib.Conn).Conn().PgConn().Exec(ctx, settings+query) // these are one transaction
		for err == nil && results.NextResult() {
			for rows := results.ResultReader(); err == nil && rows.NextRow(); {
				err = each(rows.Values())
			}
		}
		if err != nil {
			cancel()
		}
		return cmp.Or(err, results.Close())
	})
}

// storedCell takes a value of any type from a driver, as text or bytes. It is nil for null.
type storedCell struct{ text, memory []byte }

func (c *storedCell) Scan(value any) error {
	switch v := value.(type) {
	case nil:
		c.text = nil
		return nil
	case []byte:
		c.text = append(c.memory, v...)
	case string:
		c.text = append(c.memory, v...)
	case int64:
		c.text = strconv.AppendInt(c.memory, v, 10)
	case float64:
		c.text = strconv.AppendFloat(c.memory, v, 'g', -1, 64)
	default:
		c.text = fmt.Append(c.memory, v)
	}
	c.memory = c.text[:0]
	return nil
}

var _ sql.Scanner = (*storedCell)(nil)

func (r *Target) selectCells(ctx context.Context, query string, count int, each func([][]byte) error) error {
	rows, err := r.DB.QueryContext(ctx, query)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()

	stored, texts := slices.Repeat([]storedCell{{memory: []byte{}}}, count), make([][]byte, count)
	var targets []any
	for i := range stored {
		targets = append(targets, &stored[i])
	}

	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		for i := range stored {
			texts[i] = stored[i].text
		}
		if err := each(texts); err != nil {
			return err
		}
	}
	return rows.Err()
}
