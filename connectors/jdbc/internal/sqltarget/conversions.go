package sqltarget

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// A column whose type a user has chosen is written and read like one of a prepared table: its values are converted, and a value
// that the column would change is refused.

var _ replica.Converter = (*Target)(nil)

// ConversionOf implements [replica.Converter].
func (r *Target) ConversionOf(name tablestream.ColumnName, t *table.Type, l replica.Lineage) replica.Conversion {
	for _, rule := range r.typeRules {
		isNamed := rule.MatchesName(name) || slices.ContainsFunc(l.Parents, rule.MatchesName)
		if isNamed && (rule.From == "" || columntypes.IsDeclaredAs(t, rule.From)) {
			return replica.Conversion{To: rule.To, Zone: rule.Zone}
		}
	}

	// A sequence of PostgreSQL can't count beyond a bigint anyway.
	if l.IsCounted && r.HasFullSchema && r.DB.Dialect == sqldb.PostgreSQL && columntypes.IsDeclaredAs(t, "bigint unsigned") {
		return replica.Conversion{To: "bigint"}
	}
	return replica.Conversion{}
}

// checkTypesExist returns an error if the server does not know a type that a rule names. SQLite accepts any name.
func checkTypesExist(ctx context.Context, db *sqldb.DB, rules []tablestream.TypeRule) error {
	if db.Dialect == sqldb.SQLite || db.IsOceanBase() {
		return nil
	}

	for i, rule := range rules {
		text := "SELECT NULL::" + rule.To
		if db.Dialect.IsMySQL() {
			database := db.Dialect.Quote(cmp.Or(db.Database(), "any"))
			text = "CREATE TABLE " + database + "." + store.OwnPrefix + "type (c " + rule.To + ")"
		}

		statement, err := db.PrepareContext(ctx, text) // that runs nothing
		if err == nil {
			_ = statement.Close()
		} else if !store.LacksPrivilege(err) && !store.IsUnknownDatabase(err, replica.Name{Namespace: "any"}) {
			return connectapi.ConfigErrorf(tablestream.TypesKey,
				"entry %d of types names the type %s, which the server refuses: "+
					"%w. Correct the name, or create the type", i+1, rule.To, err)
		}
	}
	return nil
}

func isConverted(c replica.Column) bool { return c.Conversion.To != "" }

// hasChosenTypes reports whether a user has chosen the type of some column.
func hasChosenTypes(t *replica.Table) bool {
	return t.IsPrepared || slices.ContainsFunc(t.Columns, isConverted)
}

// markChosenTypes notes in the description of a table which types a user has chosen.
func (r *Target) markChosenTypes(present *catalog.Table, t *replica.Table) {
	for _, c := range present.Columns {
		c.IsPrepared, c.JSON = t.IsPrepared, r.refusedJSON(c.Type)
	}

	for _, c := range t.Columns {
		if !isConverted(c) || present.Description.Column(c.Name) == nil {
			continue
		}

		found := present.Columns[present.Description.Column(c.Name).Name]
		found.IsPrepared = true
		if r.MySQL.IsMariaDB { // it reports JSON as longtext
			found.JSON = r.refusedJSON(strings.ToLower(c.Conversion.To))
		}
		if c.Conversion.Zone != "" {
			found.Zone, _ = time.LoadLocation(c.Conversion.Zone) // its rule was checked
		}
	}
}

// refusedJSON returns which JSON the server would refuse in a column of some type, without naming its row.
func (r *Target) refusedJSON(columnType string) table.JSONLimits {
	switch d := r.DB.Dialect; {
	case d == sqldb.PostgreSQL && columnType == "jsonb", d.IsMySQL() && columnType == "json":
		return table.JSONLimits{MaxDepth: r.MySQL.JSON.MaxDepth, NoLoneSurrogates: true}
	default:
		return table.JSONLimits{}
	}
}

// readLabels notes the labels of the enums that a user has chosen in PostgreSQL. The server would refuse another value without
// naming its row.
func readLabels(ctx context.Context, q sqldb.Querier, t *catalog.Table) error {
	const query = "SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass"
	rows, err := sqldb.Texts(ctx, q, query, sqldb.PostgreSQL.QuoteTable(t.Name))
	if err != nil {
		return fmt.Errorf("reading the labels of the enums in table %s: %w", t.Name, err)
	}

	for _, c := range t.Columns {
		c.Labels = nil
	}
	for _, row := range rows {
		if c := t.Columns[row[0]]; c != nil && c.IsPrepared {
			if c.Labels == nil {
				c.Labels = map[string]bool{}
			}
			c.Labels[row[1]] = true
		}
	}
	return nil
}

// usualType returns the type that a column would have without a conversion.
func (r *Target) usualType(c replica.Column) string {
	if !isConverted(c) {
		return c.Native
	}
	native, _ := r.ColumnType(c)
	return native
}

// holds reports whether a column whose type a user has chosen can take the values of the source's column.
func (r *Target) holds(present *cells.Column, c replica.Column) bool {
	return cells.Fits(r.DB.Dialect, c.Type, r.usualType(c), present)
}

// holdsIn is like holds. A table of the way back also takes the originals of the types that nothing else fits.
func (r *Target) holdsIn(t *replica.Table, present *cells.Column, c replica.Column) bool {
	unqualified := present.Type[strings.LastIndexByte(present.Type, '.')+1:]
	hasSameType := replica.NeedsOriginals(c.Type) || columntypes.IsDeclaredAs(c.Type, unqualified)
	return t.IsFallback && hasSameType || r.holds(present, c)
}

// checkConversion returns an error if the values of a column can't be converted to the type that a user has chosen.
func (r *Target) checkConversion(present *cells.Column, c replica.Column) error {
	if !isConverted(c) || c.Source == "" || r.holds(present, c) {
		return nil
	}
	return table.Reject(fmt.Errorf("column %s has the type %s in the source, which can't be converted to %s. Correct its entry "+
		"under types", c.Name, c.Type, present.Declaration))
}

// NoteNormalForms implements [replica.Converter].
func (r *Target) NoteNormalForms(ctx context.Context, t *replica.Table, columns []replica.Column) error {
	if !hasChosenTypes(t) {
		return nil
	}

	present, err := r.describeForScan(ctx, t)
	if err != nil {
		return err
	}

	for i, c := range columns {
		if found := present.Description.Column(c.Name); found != nil && present.Columns[found.Name].IsPrepared {
			columns[i].NormalForm = cells.NormalFormOf(r.DB.Dialect, c.Type, present.Columns[found.Name])
		}
	}
	return nil
}

// nameRow adds the key of the row to the error of a value. A row without a key is identified by its first columns.
func nameRow(cause error, columns []replica.Column, values []connectapi.Value) error {
	const maxColumns = 5
	hasKey := slices.ContainsFunc(columns, func(c replica.Column) bool { return c.IsKey && c.Role == "" })

	var parts []string
	for i, c := range columns {
		if c.Role == "" && (c.IsKey || !hasKey) && !values[i].IsNull() && len(parts) < maxColumns {
			text := tablescan.AppendValue(nil, table.TypeOf(values[i].Schema()), values[i])
			parts = append(parts, fmt.Sprintf("%s = %.40q", c.Name, text))
		}
	}
	return fmt.Errorf("in the row with %s, %w", strings.Join(parts, " and "), cause)
}
