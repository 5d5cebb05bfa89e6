package ddl

import (
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func columnObject(kind Kind, c *replica.Column, sql string) Object {
	return Object{Kind: kind, Name: c.Name, Columns: []string{c.Name}, SQL: sql}
}

func (d designer) addColumn(i int, details *tablestream.ColumnDetails) {
	c := &d.table.Columns[i]
	d.addType(i, details)
	d.addGeneration(i, details)
	if details.IsNotNull && !c.IsKey {
		d.add(columnObject(NotNull, c, ""))
	}

	isCounted := details.Identity != "" || details.Default != nil && nextValue.MatchString(details.Default.SQL)
	if d.isSameKind && d.Dialect == sqldb.PostgreSQL {
		d.addSequences(c, details)
	}
	if isCounted && (!d.isSameKind || d.Dialect.IsMySQL()) {
		d.addCounter(c)
	} else if details.Default != nil {
		d.addDefault(c, details)
	}

	d.addOptions(c, details)
	if !d.isSameKind {
		d.addChecksOfType(c, details)
	}
}

func (d designer) addGeneration(i int, details *tablestream.ColumnDetails) {
	const firstWithVirtualColumns = 18
	c := &d.table.Columns[i]
	object := "the expression of column " + c.Name

	switch {
	case details.Generated == nil:
	case !d.isSameKind:
		d.omit(object, "generated columns only keep theirs between servers of the same kind. The column has the source's values")
	case c.IsKey:
		d.omit(object, "the column is in the key of the replica. It has the source's values")
	case details.IsVirtual && (d.Dialect.IsMySQL() || d.Version >= firstWithVirtualColumns):
		d.Generated[i] = " GENERATED ALWAYS AS (" + d.sqlOf(object, *details.Generated) + ") VIRTUAL"
	case d.Dialect.IsMySQL() && d.dependsOnSession(details):
		o := columnObject(Generation, c, details.Generated.SQL)
		o.IsDeferred = true
		d.add(o)
	default:
		d.Generated[i] = " GENERATED ALWAYS AS (" + d.sqlOf(object, *details.Generated) + ") STORED"
	}

	if d.Generated[i] != "" && d.Dialect.IsMySQL() {
		d.Generated[i] += d.attributesOfGenerated(details)
	}
}

// attributesOfGenerated returns what follows the expression of a generated column in MySQL. No later statement alters it.
func (d designer) attributesOfGenerated(details *tablestream.ColumnDetails) (sql string) {
	if details.IsNotNull && d.Dialect == sqldb.MySQL {
		sql += " NOT NULL"
	}
	if details.IsHidden {
		sql += " INVISIBLE"
	}
	if details.Comment != "" {
		sql += " COMMENT " + QuoteText(d.Dialect, details.Comment)
	}
	return sql
}

// usesSession matches the calls in MySQL whose results depend on time_zone or lc_time_names.
var usesSession = regexp.MustCompile(`(?i:\b(unix_timestamp|from_unixtime|dayname|monthname)\()|date_format\(.*%[abMW]`)

// dependsOnSession reports whether the value of a generated column in MySQL depends on the session that has written its row.
// An expression can only use the generated columns before it.
func (d designer) dependsOnSession(details *tablestream.ColumnDetails) bool {
	depends := map[string]bool{}
	for _, c := range d.source.Columns {
		depends[c.Name] = strings.HasPrefix(c.Type, "timestamp")
	}

	for _, c := range d.source.Columns {
		if e := c.Generated; e != nil && !depends[c.Name] {
			depends[c.Name] = usesSession.MatchString(e.SQL) || slices.ContainsFunc(e.Columns, func(name string) bool { return depends[name] })
		}
	}
	return depends[details.Name]
}

// nextValue matches the default of a serial column in PostgreSQL.
var nextValue = regexp.MustCompile(`^nextval\('(?:[^']|'')+'::regclass\)$`)

// addSequences adds the sequences of a column that goes from PostgreSQL into PostgreSQL.
func (d designer) addSequences(c *replica.Column, details *tablestream.ColumnDetails) {
	for _, s := range d.source.Sequences {
		if s.Column != c.Source {
			continue
		}

		o := columnObject(Sequence, c, "AS "+s.Type+" "+s.Options)
		o.Sequence, o.IsOwned = s.Name, s.IsOwned && s.Name.Namespace == d.table.Name.Namespace
		o.IsSerial = c.Type.Kind.IsNumber() && details.Default != nil && nextValue.MatchString(details.Default.SQL)
		if details.Identity != "" && s.IsOwned {
			o.Kind, o.SQL, o.IsSerial = Identity, s.Options, true
			o.Sequence = replica.Name{Namespace: d.table.Name.Namespace, Table: d.fitName(s.Name.Table)}
		}
		d.add(o)
	}

	if details.Identity == tablestream.Always {
		o := columnObject(Always, c, "")
		o.IsDeferred = !c.IsKey // such a column can't be updated, not even with the value that it has
		d.add(o)
	}
}

// addCounter makes a column number new rows, in the way that the target has for that.
func (d designer) addCounter(c *replica.Column) {
	o := columnObject(Identity, c, "")
	isWholeKey := c.IsKey && len(d.table.Key) == 1

	switch {
	case d.Dialect == sqldb.SQLite && (!isWholeKey || c.Native != "INTEGER" && d.details(c).Identity == ""):
		d.omit(o.String(), "SQLite only numbers a primary key that is one integer")
	case d.Dialect == sqldb.PostgreSQL:
		o.Sequence = replica.Name{Namespace: d.table.Name.Namespace, Table: d.fitName(d.table.Name.Table + "_" + c.Name + "_seq")}
		o.IsSerial = true
		if d.kindOf(c).IsInteger() {
			d.add(o)
			return
		}

		o.Kind, o.IsOwned = Sequence, true // a NUMERIC can't be an identity column
		d.add(o)
		d.add(columnObject(Default, c, "nextval("+QuoteText(d.Dialect, QuoteName(d.Dialect, o.Sequence))+")"))
	default:
		d.add(o)
	}
}

// usesSequenceOfMariaDB matches a default that would count the source's own sequence if the target is on the same server.
var usesSequenceOfMariaDB = regexp.MustCompile("(?i)\\b(nextval|lastval|setval)\\(`")

func (d designer) addDefault(c *replica.Column, details *tablestream.ColumnDetails) {
	o := columnObject(Default, c, "")
	switch {
	case !d.isFromPostgreSQL() && usesSequenceOfMariaDB.MatchString(details.Default.SQL):
		d.omit(o.String(), "pipelines copy no sequences of MariaDB")
		return
	case d.isSameKind:
		o.SQL = d.sqlOf(o.String(), *details.Default)
	default:
		var err error
		if o.SQL, err = d.translateDefault(c, details.Default.SQL); err != nil {
			d.omit(o.String(), err.Error())
		}
	}

	// MariaDB prints calls and the defaults of large texts without the brackets that MySQL needs.
	isLarge := c.Native == "LONGTEXT" && !strings.Contains(details.Type, "char") || c.Native == "LONGBLOB" && !strings.Contains(details.Type, "binary")
	isCall := strings.HasSuffix(o.SQL, ")") && !strings.HasPrefix(strings.ToLower(o.SQL), "current_timestamp")
	if d.Dialect == sqldb.MySQL && d.source.Dialect == tablestream.MariaDB && (isLarge || isCall) && o.SQL != "" {
		o.SQL = "(" + o.SQL + ")"
	}

	if o.SQL != "" {
		o.Columns = append(o.Columns, d.namesOf(details.Default.Columns)...)
		d.add(o)
	}
}

func (d designer) addOptions(c *replica.Column, details *tablestream.ColumnDetails) {
	if o := columnObject(OnUpdate, c, details.OnUpdate); details.OnUpdate != "" && d.isSameKind {
		d.add(o)
	} else if details.OnUpdate != "" {
		d.omit(o.String(), "it would need a trigger")
	}

	if o := columnObject(Invisible, c, ""); details.IsHidden && d.isSameKind {
		d.add(o)
	} else if details.IsHidden {
		d.omit(o.String(), d.Dialect.String()+" has no invisible columns")
	}

	o := columnObject(Remark, c, "")
	if o.Comment = details.Comment; o.Comment != "" && d.Dialect == sqldb.SQLite {
		d.omit(o.String(), noCommentsInSQLite)
	} else if o.Comment != "" {
		d.add(o)
	}
}

// addChecksOfType turns the checks of a column's domain, and in SQLite the labels of its enum, into checks of the table.
func (d designer) addChecksOfType(c *replica.Column, details *tablestream.ColumnDetails) {
	if d.Dialect == sqldb.SQLite && c.Type.Kind == table.Enum && len(details.Labels) > 0 {
		sql := d.Dialect.Quote(c.Name) + " IN " + QuoteLabels(d.Dialect, details.Labels)
		d.add(Object{Kind: Check, Name: d.withTableName(c.Name + "_enum"), Columns: []string{c.Name}, SQL: sql})
	}

	at := slices.IndexFunc(d.source.Types, func(t tablestream.UserType) bool { return t.Declared == details.Type })
	if at < 0 || d.source.Types[at].Kind != tablestream.DomainType {
		return
	}
	domain := d.source.Types[at]
	if strings.HasSuffix(domain.SQL, " NOT NULL") && !details.IsNotNull && !c.IsKey {
		d.add(columnObject(NotNull, c, ""))
	}
	if strings.Contains(domain.SQL, " DEFAULT ") && details.Default == nil {
		d.omit("the default of column "+c.Name, "it is that of a domain")
	}

	for _, check := range domain.Checks {
		name := d.withTableName(c.Name + "_" + check.Name)
		if sql, err := d.translate(check.SQL, c); err != nil {
			d.omit("check "+check.Name+" of column "+c.Name, err.Error())
		} else {
			d.add(Object{Kind: Check, Name: name, Columns: []string{c.Name}, SQL: sql})
		}
	}
}
