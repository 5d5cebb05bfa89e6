package ddl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func columnsOf(parts []tablestream.IndexPart) (sources []string) {
	for _, part := range parts {
		sources = append(sources, part.Column)
	}
	return sources
}

// isKeyOfReplica reports whether an index has exactly the columns of the replica's own primary key.
func (d designer) isKeyOfReplica(index tablestream.Index) bool {
	return index.Partition == replica.Name{} && slices.EqualFunc(index.Parts, d.table.Key, func(part tablestream.IndexPart, i int) bool {
		return part.Column != "" && d.column(part.Column) == &d.table.Columns[i]
	})
}

func (d designer) addIndex(index tablestream.Index) {
	isPostgreSQL := d.isSameKind && d.Dialect == sqldb.PostgreSQL
	o := Object{Kind: Index, Name: d.fitName(index.Name), Partition: index.Partition, Columns: d.namesOf(index.Columns), SQL: index.SQL}
	if index.IsUnique || index.Method == "exclusion" {
		o.Kind = Unique
	}

	switch {
	case !d.hasPartition(o.String(), index.Partition):
		return
	case index.IsPrimary && d.isKeyOfReplica(index) && !isPostgreSQL:
		return
	case index.IsPrimary && d.isKeyOfReplica(index):
		o.Kind, o.SQL, o.Columns = KeyName, "", nil
	case index.IsPrimary && index.Partition == replica.Name{}:
		d.omit("the primary key", "the replica finds its rows by other columns. A unique index takes its place")
		o.Name = d.withTableName("source_key")
		unique := map[bool]string{true: "UNIQUE", false: "UNIQUE KEY " + d.Dialect.Quote(o.Name)}[isPostgreSQL]
		o.SQL = strings.Replace(o.SQL, "PRIMARY KEY", unique, 1)
	case !d.isSameKind && !d.Dialect.IsMySQL():
		o.Name = d.withTableName(index.Name)
	}

	if !d.isSameKind {
		if err := d.translateIndex(&o, index); err != nil {
			d.omit(string(o.Kind)+" "+index.Name, err.Error())
			return
		}
	}
	d.noteRoutines(o.String(), index.Expression)
	o.IsConstraint = isPostgreSQL && index.IsConstraint
	d.add(o)
	d.addCommentOn(o, index.Comment)
}

// addCommentOn adds the comment on an index or a check. In MySQL, an index's comment is part of its definition, and
// checks have none.
func (d designer) addCommentOn(o Object, comment string) {
	remark := Object{Kind: TableRemark, Name: o.Name, Partition: o.Partition, Columns: o.Columns, Comment: comment}
	remark.IsConstraint = o.IsConstraint || o.Kind == Check

	switch {
	case comment == "" || d.Dialect.IsMySQL() && o.Kind.IsIndex():
	case d.Dialect == sqldb.PostgreSQL:
		d.add(remark)
	default:
		d.omit(remark.String(), d.Dialect.String()+" has no comments on such objects")
	}
}

// translateIndex gives an object the definition of an index from another kind of server.
func (d designer) translateIndex(o *Object, index tablestream.Index) error {
	isSpatial := index.Method == "spatial" && d.Dialect == sqldb.PostgreSQL && d.PostGIS != ""
	switch {
	case index.Method != "" && !isSpatial:
		return fmt.Errorf("%s has no counterpart of its kind, %s", d.Dialect, index.Method)
	case index.IsUnique && index.Where != "" && d.Dialect.IsMySQL():
		return fmt.Errorf("%s has no partial indexes", d.Dialect)
	case index.IsConstraint && strings.Contains(index.SQL, ") DEFERRABLE"):
		d.omit("the uniqueness of index "+index.Name, d.Dialect.String()+" can't defer it")
		o.Kind = Index
	case strings.Contains(index.SQL, "NULLS NOT DISTINCT"):
		d.omit("the NULLS NOT DISTINCT of index "+index.Name, d.Dialect.String()+" always allows several nulls")
	}

	var parts []string
	for _, part := range index.Parts {
		sql, err := d.translatePart(part, index)
		if err != nil {
			return err
		}
		if part.IsDescending {
			sql += " DESC"
		}
		parts = append(parts, sql)
	}

	o.SQL = "(" + strings.Join(parts, ", ") + ")"
	switch {
	case isSpatial:
		o.SQL = "USING gist " + o.SQL
	case d.Dialect.IsMySQL():
		o.SQL = map[Kind]string{Unique: "UNIQUE "}[o.Kind] + "KEY " + d.Dialect.Quote(o.Name) + " " + o.SQL
		if index.Comment != "" {
			o.SQL += " COMMENT " + QuoteText(d.Dialect, index.Comment)
		}
	case index.Where != "":
		where, err := d.translate(index.Where, nil)
		o.SQL += " WHERE " + where
		return err
	}

	if o.Kind == Unique && !d.Dialect.IsMySQL() && d.hasLooseColumn(columnsOf(index.Parts)) {
		d.omit("the collation of unique index "+index.Name, "it is the source's own. The index tells upper and lower case apart")
	}
	return nil
}

func (d designer) translatePart(part tablestream.IndexPart, index tablestream.Index) (string, error) {
	const usualPrefix, maxWholeLength = 191, 600 // a text of maxWholeLength fits into a page of PostgreSQL's B-trees
	if part.Column == "" {
		if d.Dialect == sqldb.MariaDB {
			return "", errors.New("MariaDB has no indexes of expressions")
		}
		sql, err := d.translate(part.SQL, nil)
		return "(" + sql + ")", err
	}

	c := d.column(part.Column)
	if c == nil {
		return "", fmt.Errorf("the table lacks the column %s", part.Column)
	}
	name, share := d.Dialect.Quote(c.Name), d.shareOfKey(columnsOf(index.Parts))
	declared, isDeclared := cells.DeclaredLength(c.Type)

	switch {
	case d.Dialect.IsMySQL() && d.lengthInMySQL(c) > share && index.IsUnique:
		d.omit("the end of column "+c.Name+" in unique index "+index.Name, fmt.Sprintf("a key has room for %d of its characters", share))
		return fmt.Sprintf("%s(%d)", name, share), nil
	case d.Dialect.IsMySQL() && d.lengthInMySQL(c) > share:
		return fmt.Sprintf("%s(%d)", name, min(share, usualPrefix)), nil
	case part.Prefix > 0 && index.Method == "" && (index.IsUnique || !isDeclared || declared > maxWholeLength):
		return fmt.Sprintf("(substr(%s, 1, %d))", name, part.Prefix), nil
	}
	return name, nil
}

func (d designer) hasLooseColumn(sources []string) bool {
	return slices.ContainsFunc(sources, func(source string) bool {
		c := d.column(source)
		return c != nil && d.details(c).IsLoose && (!isConverted(c) || d.kindOf(c) == table.String)
	})
}

func (d designer) addCheck(check tablestream.Check) {
	o := Object{Kind: Check, Name: check.Name, Partition: check.Partition, Columns: d.namesOf(check.Columns)}
	c := d.column(check.Name)
	isInType := c != nil && d.isJSONOfMariaDB(c) && (d.Dialect == sqldb.PostgreSQL || d.Dialect == sqldb.MariaDB)
	if !d.hasPartition(o.String(), check.Partition) || isInType {
		return
	}
	if o.SQL = d.sqlOf(o.String(), check.Expression); o.SQL == "" {
		return
	}

	if d.Dialect == sqldb.MySQL && d.source.Dialect != tablestream.MySQL { // there its name must be unique in the database
		o.Name = d.withTableName(o.Name)
	}
	o.Name, o.IsNotValid = d.fitLength(o.Name), check.IsNotValid
	o.IsNoInherit = check.IsNoInherit && d.Dialect == sqldb.PostgreSQL
	d.add(o)
	d.addCommentOn(o, check.Comment)
}

// fitLength is fitName for a name that only has to be unique in its table.
func (d designer) fitLength(name string) string {
	d.taken = nil
	return d.fitName(name)
}

func (d designer) addForeignKey(key tablestream.ForeignKey) {
	o := Object{Kind: ForeignKey, Name: d.fitLength(key.Name), Partition: key.Partition, Columns: d.namesOf(key.Columns), Parent: key.Parent}
	o.IsNotValid, o.IsDeferred = key.IsNotValid, !d.TurnsOffForeignKeys
	for _, source := range key.ParentColumns {
		o.ParentColumns = append(o.ParentColumns, d.ColumnName(source))
	}

	usesDefault := strings.HasPrefix(key.OnDelete, "SET DEFAULT") || key.OnUpdate == "SET DEFAULT"
	switch {
	case !d.hasPartition(o.String(), key.Partition):
		return
	case !d.isSameKind && d.hasLooseColumn(key.Columns):
		d.omit(o.String(), "the source's collation lets it refer to texts that are not quite equal")
		return
	case d.Dialect != sqldb.PostgreSQL && strings.Contains(key.OnDelete, "("), d.Dialect.IsMySQL() && usesDefault:
		d.omit(o.String(), d.Dialect.String()+" does not have its action")
		return
	}

	o.SQL = fmt.Sprintf("FOREIGN KEY (%s) REFERENCES %s (%s)",
		d.Dialect.QuoteAll("", o.Columns), QuoteName(d.Dialect, o.Parent), d.Dialect.QuoteAll("", o.ParentColumns))
	if key.Match != "" && d.Dialect == sqldb.PostgreSQL {
		o.SQL += " MATCH " + key.Match
	} else if key.Match != "" && len(key.Columns) > 1 {
		d.omit("the MATCH "+key.Match+" of "+o.String(), d.Dialect.String()+" does not enforce it")
	}
	if key.OnUpdate != "" {
		o.SQL += " ON UPDATE " + key.OnUpdate
	}
	if key.OnDelete != "" {
		o.SQL += " ON DELETE " + key.OnDelete
	}

	if key.Deferral != "" && d.Dialect.IsMySQL() {
		d.omit("the deferral of "+o.String(), d.Dialect.String()+" checks foreign keys at once")
	} else if key.Deferral != "" {
		o.SQL += " " + key.Deferral
	}
	if d.Dialect == sqldb.PostgreSQL {
		o.Comment = key.Comment
	}
	d.add(o)
}
