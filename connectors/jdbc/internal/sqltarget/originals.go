package sqltarget

import (
	"cmp"
	"context"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

var (
	_ replica.OriginalKeeper = (*Target)(nil)
	_ replica.Customizer     = (*Target)(nil)
)

// Customize implements [replica.Customizer].
func (r *Target) Customize(d *tablestream.Definition) []tablestream.Column {
	if !r.HasFullSchema || r.DB.Dialect != sqldb.PostgreSQL {
		return nil
	}
	return replica.MarkOriginals(d)
}

// FormsOf implements [replica.OriginalKeeper]. The types of a prepared table are its user's, so it gets no originals.
func (r *Target) FormsOf(t *replica.Table, c replica.Column) tablestream.Forms {
	switch kind := c.Type.Kind; {
	case t.IsPrepared && !t.IsFallback || isConverted(c) || r.DB.IsOceanBase():
	case r.DB.Dialect == sqldb.PostgreSQL:
		return r.formsInPostgreSQL(t, c)
	case !r.DB.Dialect.IsMySQL():
	case kind.HasDate() && (hasSourceTypes(t) || c.IsKey), kind == table.Enum && hasSourceTypes(t):
		return tablestream.MySQLValue
	case kind == table.String && hasSourceTypes(t):
		return tablestream.MySQLText
	}
	return ""
}

// hasSourceTypes reports whether a table has the very types of its source, if that is a server of the same kind.
func hasSourceTypes(t *replica.Table) bool { return t.IsFull || t.IsFallback }

func (r *Target) formsInPostgreSQL(t *replica.Table, c replica.Column) tablestream.Forms {
	isMoney := c.Type.HasScale && c.Type.Precision == 0 // its text has a currency
	isVector := c.Type.Schema.Name() != ""

	switch kind := c.Type.Kind; {
	case replica.NeedsOriginals(c.Type):
		return tablestream.PostgreSQLOwnType
	case kind == table.Decimal && !isMoney, kind == table.Float32, kind == table.Float64:
	case kind == table.Interval, kind == table.Bits, kind == table.JSON, cells.IsTemporal(kind):
	case kind == table.Array && !isVector && (hasSourceTypes(t) || strings.HasSuffix(c.Native, "[]")):
	default:
		return ""
	}

	const all = tablestream.PostgreSQLValue + " " + tablestream.PostgreSQL14Value + " " + tablestream.PostgreSQL17Value
	switch {
	case r.PostgreSQLVersion >= 17:
		return all
	case r.PostgreSQLVersion >= 14:
		return tablestream.PostgreSQLValue + " " + tablestream.PostgreSQL14Value
	}
	return tablestream.PostgreSQLValue
}

// CompareExactly implements [replica.OriginalKeeper].
func (r *Target) CompareExactly(
	ctx context.Context, t *replica.Table, d *tablestream.Definition, columns []replica.Column,
) error {
	isPostgreSQL := r.DB.Dialect == sqldb.PostgreSQL
	isSameKind := isPostgreSQL && d.Dialect == tablestream.PostgreSQL || r.DB.Dialect.IsMySQL() && d.Dialect == tablestream.MySQL
	if !isSameKind || t.IsPrepared && !t.IsFallback {
		return nil
	}

	present, err := r.describeForScan(ctx, t)
	if err != nil {
		return err
	}

	for i, of := range d.Columns {
		c := &columns[i]

		// A copied column is neither hashed nor computed.
		isCopied := c.Type.SourceType() != "" && of.NeedsOriginals == replica.NeedsOriginals(c.Type)
		switch found := present.Columns[c.Name]; {
		case found == nil || !isCopied || isConverted(*c):
		case t.IsFallback && !replica.NeedsOriginals(c.Type) && !cells.HasSameKind(r.DB.Dialect, c.Native, found):
		case isPostgreSQL:
			c.Forms = r.comparedInPostgreSQL(t, *c, found)
		default:
			c.Forms = r.comparedInMySQL(t, *c, found)
		}
	}
	return nil
}

// comparedInPostgreSQL returns the forms of a column, unless its present type prints other texts than that of the source.
func (r *Target) comparedInPostgreSQL(t *replica.Table, c replica.Column, present *cells.Column) tablestream.Forms {
	switch kind := c.Type.Kind; {
	case replica.NeedsOriginals(c.Type):
	case kind == table.Geometry && present.Kind == table.Geometry:
		return tablestream.PostgreSQLValue
	case kind == table.Array && present.Kind != table.Array:
		return ""
	case c.IsKey && c.Type.SourceType() == "_JSON": // json[] has become jsonb[]
		return ""
	case kind == table.JSON && present.Type != "json" && c.Type.SourceType() != "JSONB":
		return ""
	}
	return r.FormsOf(t, c)
}

func (r *Target) comparedInMySQL(t *replica.Table, c replica.Column, present *cells.Column) tablestream.Forms {
	switch kind, charset := c.Type.Kind, present.Charset(); {
	case kind.HasDate():
		return r.FormsOf(t, c)
	case !hasSourceTypes(t):
	case kind == table.String && charset != "" && charset != "latin1" && present.Type != "set":
		return tablestream.Forms(tablestream.MySQLText + charset)
	case kind == table.Float32, kind == table.Float64, kind == table.Geometry, kind == table.JSON && present.Type == "longtext":
		return tablestream.MySQLValue
	}
	return ""
}

// describeForScan describes a table outside a transaction.
func (r *Target) describeForScan(ctx context.Context, t *replica.Table) (*catalog.Table, error) {
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(t))
	if description == nil {
		return nil, cmp.Or(r.Explain(err), error(tablescan.ErrChanged))
	}

	present := catalog.NewTable(r.NameOf(t))
	present.SetDescription(r.DB.Dialect, description)
	if hasSourceTypes(t) && r.DB.Dialect.IsMySQL() {
		err = r.readCollations(ctx, r.DB, present)
	}
	r.markChosenTypes(present, t)
	return present, r.Explain(err)
}

func (r *Target) readCollations(ctx context.Context, q sqldb.Querier, t *catalog.Table) error {
	const query = "SELECT column_name, collation_name FROM information_schema.columns " +
		"WHERE collation_name IS NOT NULL AND " + store.MySQLTable

	rows, err := sqldb.Texts(ctx, q, query, t.Name.Catalog, t.Name.Table)
	for _, row := range rows {
		if c := t.Columns[row[0]]; c != nil {
			c.Collation = row[1]
		}
	}
	return err
}

// exactScan adds the exact texts to the rows of a scan.
type exactScan struct {
	hasForms []bool          // nil if no column has any
	cells    []int           // for each column, the place of its selection
	decoders []cells.Decoder // nil: the exact text is the canonical one
}

// newExactScan completes the selections and the decoders of a scan for its columns with forms.
func (r *Target) newExactScan(
	present *catalog.Table, columns []replica.Column, selected []string, decoders []cells.Decoder,
) (scan exactScan, _ []string) {
	scan = exactScan{make([]bool, len(columns)), make([]int, len(columns)), make([]cells.Decoder, len(columns))}
	for i, c := range columns {
		scan.hasForms[i] = c.Forms != "" && present.Columns[c.Name] != nil
		if !scan.hasForms[i] {
			continue
		}

		selection, decode := cells.ExactReading(r.DB.Dialect, c.Type, present.Columns[c.Name])
		if tablescan.HasOnlyExactTexts(c.Type, c.Forms) {
			selected[i], decoders[i] = selection, decode
			continue
		}

		scan.cells[i], scan.decoders[i] = i, decode
		if decode != nil && selection != selected[i] {
			scan.cells[i], selected = len(selected), append(selected, selection)
		}
	}
	return scan, selected
}

func (s exactScan) addTo(row *tablescan.Row, stored [][]byte) {
	if s.hasForms == nil {
		return
	}

	row.SetExact(s.hasForms, func(dst []byte, column int) []byte {
		if s.decoders[column] == nil {
			return append(dst, row.Text(column)...)
		}
		return s.decoders[column](dst, stored[s.cells[column]])
	})
}
