package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// plan is what a reader knows about its table or its query.
type plan struct {
	order
	madeAt   time.Time
	table    *sqldb.Table   // nil for a query
	columns  []sqldb.Column // as results have them; nil for a query in bulk mode
	layout   *layout        // of these columns
	idColumn *sqldb.Column  // nil if the mode has none
	zone     *time.Location // in which the timestamp columns are read

	timeColumns    []string
	verbatim       []int // the columns that are selected a second time, see findVerbatim
	mayCutPosition bool  // query.suffix has a limit, and several rows may have the same id
}

// makePlan finds the columns of a table, or of the query if the name is empty.
func makePlan(ctx context.Context, s *session, cfg Config, name sqldb.TableName) (p *plan, err error) {
	p = &plan{order: order{dialect: s.db.Dialect, from: fromQuery(cfg.query())}, madeAt: time.Now(), zone: time.UTC}
	if cfg.query() != "" && cfg.isBulk() {
		return p, nil // it may be a call of a procedure, which can't be a part of another query
	}

	if cfg.query() == "" {
		p.from = fromTable(p.dialect, name)
		if p.table, err = s.db.Describe(ctx, s.conn, name); err != nil {
			return nil, err
		}
	}
	err = s.query(ctx, probeStatement(p.from), func(columns []sqldb.Column) error {
		p.columns = columns
		return nil
	}, nil)
	if err != nil {
		return nil, err
	}

	if p.dialect == sqldb.SQLite && s.db.Zone != time.UTC {
		p.findVerbatim()
	}

	var timeErr, idErr error
	if cfg.usesTime() {
		timeErr = p.findTime(cfg, s.db, name)
	}
	if cfg.usesID() {
		idErr = p.findID(cfg, s.db, name)
	}
	var layoutErr error
	p.layout, layoutErr = newLayout(cfg, s.db, name.Table, p.table, p.columns)
	return p, errors.Join(timeErr, idErr, layoutErr)
}

// findVerbatim makes statements select the timestamps of SQLite a second time, as expressions. The driver parses the
// text of a column, and then a time with a Z looks like one without a zone. It leaves that of an expression alone.
func (p *plan) findVerbatim() {
	for i, c := range p.columns {
		if kindOf(p.dialect, c) == localTimestamp {
			p.verbatim = append(p.verbatim, i)
			p.extra += ", +" + p.dialect.Quote(c.Name)
		}
	}
}

// needsDeclarations reports whether values are read by what only the catalog tells, such as the 1 of TINYINT(1) or
// BIT(1), or the precision of a decimal.
func (p *plan) needsDeclarations() bool {
	if p.table == nil || p.dialect == sqldb.PostgreSQL {
		return false
	}
	return p.dialect == sqldb.SQLite || slices.ContainsFunc(p.columns, func(c sqldb.Column) bool {
		k := kindOf(p.dialect, c)
		return k == integer8 || k == mySQLBits || k == numeric || k == decimal
	})
}

// column returns the column that a key names. A name such as o.id, which a join needs in Java, counts as id.
func (p *plan) column(key, name string) (sqldb.Column, error) {
	name = strings.TrimSpace(name)
	result := sqldb.Table{Columns: p.columns}
	for _, name := range []string{name, name[strings.LastIndexByte(name, '.')+1:]} {
		if c := result.Column(name); c != nil {
			return described(*c, p.table, p.dialect), nil
		}
	}

	var names []string
	for _, c := range p.columns {
		names = append(names, c.Name)
	}
	nearest, _ := connectapi.Nearest(name, names)
	return sqldb.Column{}, connectapi.ConfigErrorf(key, "there is no column %s; the most similar is %s", name, nearest)
}

// refusesNull reports whether it is an error that a column may be null. For queries and views that is seldom known.
func (p *plan) refusesNull(cfg Config) bool {
	return cfg.ValidatesNonNull && p.table != nil && !p.table.IsView
}

func nullError(key, columns string) error {
	return connectapi.ConfigErrorf(key, "%s may be null, and such rows would never be read; make it NOT NULL, "+
		"or set validate.non.null=false", columns)
}

func (p *plan) findTime(cfg Config, db *sqldb.DB, table sqldb.TableName) error {
	key := "timestamp.columns.mapping"
	names, err := mappedColumns(key, cfg.TimeMapping, db, table)
	if err != nil {
		return err
	}
	if names == nil || p.table == nil {
		key, names = "timestamp.column.name", slices.Clone(cfg.TimeColumns)
	}
	if len(names) == 0 {
		return connectapi.ConfigErrorf(key, "mode=%s needs a column with the time of each change; name it", cfg.Mode)
	}

	isNullable := true
	for i, name := range names {
		c, err := p.column(key, name)
		if err != nil {
			return err
		}
		kind := kindOf(p.dialect, c)
		if kind != localTimestamp && kind != zonedTimestamp && p.dialect != sqldb.SQLite {
			return connectapi.ConfigErrorf(key,
				"column %s has the type %s; name one with a date and a time", c.Name, c.Type)
		}

		if i == 0 {
			p.timeType, p.isZoned = c.Type, kind == zonedTimestamp
		} else if p.isZoned != (kind == zonedTimestamp) && db.Zone != time.UTC {
			return connectapi.ConfigErrorf(key,
				"only one of %s and %s has a time zone; name columns of one type", names[0], c.Name)
		}
		names[i], isNullable = c.Name, isNullable && c.IsNullable
	}
	if isNullable && p.refusesNull(cfg) {
		return nullError(key, strings.Join(names, " or "))
	}

	p.time, p.timeColumns = timeExpression(p.dialect, names), names
	if !p.isZoned {
		p.zone = db.Zone
	}
	return nil
}

func (p *plan) findID(cfg Config, db *sqldb.DB, table sqldb.TableName) error {
	key, name := "incrementing.column.name", cfg.IDColumn
	mapped, err := mappedColumns("incrementing.column.mapping", cfg.IDMapping, db, table)
	if err != nil {
		return err
	}
	if mapped != nil && p.table != nil {
		key, name = "incrementing.column.mapping", mapped[0]
	}
	if name == "" && p.table != nil {
		if i := slices.IndexFunc(p.table.Columns, func(c sqldb.Column) bool { return c.IsAutoIncrement }); i >= 0 {
			name = p.table.Columns[i].Name
		}
	}
	if name == "" {
		return connectapi.ConfigErrorf(key, "there is no auto-increment column; name one with a number that grows")
	}

	c, err := p.column(key, name)
	if err != nil {
		return err
	}
	kind := kindOf(p.dialect, c)
	isInteger := kind.isInteger() || (kind == numeric || kind == decimal) && c.Scale <= 0
	hasNoType := p.dialect == sqldb.SQLite && c.Type == ""
	if !isInteger && !hasNoType {
		return connectapi.ConfigErrorf(key, "column %s has the type %s; name one with integers", c.Name, c.Type)
	}
	if c.IsNullable && !c.IsAutoIncrement && p.refusesNull(cfg) {
		return nullError(key, c.Name)
	}

	p.idColumn, p.id = &c, columnExpression(p.dialect, c.Name)
	isUnique := p.table != nil && slices.Equal(p.table.Key, []string{c.Name})
	p.mayCutPosition = !isUnique && findLimits(p.dialect, cfg.QuerySuffix).hasLimit
	return nil
}

// positionOf returns the position of a row, given the values of its first ordering columns.
func (p *plan) positionOf(keys [][]byte) (at position, err error) {
	at.zone = p.zone
	if p.time != "" {
		m, err := parseMoment(keys[0])
		if err != nil {
			return at, err
		}
		at.hasTime, at.wall, keys = true, m.wall, keys[1:]
		if p.isZoned {
			at.wall = m.wall.Add(-m.offset)
		}
		if m.isZero || m.infinity < 0 || at.wall.Before(earliestTime) {
			at.wall = earliestTime
		}
	}

	if len(keys) > 0 {
		at.hasID = true
		if at.id, err = strconv.ParseInt(string(keys[0]), 10, 64); err != nil {
			return at, fmt.Errorf("column %s has a value that is no integer of 64 bits", p.idColumn.Name)
		}
	}
	return at, nil
}

// queryPosition returns the position that a statement selects. It has neither a time nor an id if that is null.
func (p *plan) queryPosition(ctx context.Context, s *session, statement string) (at position, err error) {
	err = s.query(ctx, statement, nil, func(row [][]byte) (err error) {
		if row[0] != nil {
			at, err = p.positionOf(row)
		}
		return err
	})
	return at, err
}
