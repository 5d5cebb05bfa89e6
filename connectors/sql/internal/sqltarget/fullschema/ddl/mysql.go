package ddl

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// MySQLColumn is what MySQL has to be told again whenever one attribute of a column changes.
type MySQLColumn struct {
	Type  string // with its collation
	IsKey bool
}

// ChangeInMySQL returns the statements for a change. kept has the objects that the table has and keeps, and columns its columns.
// One statement has all but the foreign keys and the partitions, so that the table is rebuilt once.
func ChangeInMySQL(dialect sqldb.Dialect, c Change, kept []Object, columns map[string]MySQLColumn) (statements []string) {
	alter := "ALTER TABLE " + QuoteName(dialect, c.Table) + " "
	var clauses, modified []string
	for _, o := range slices.Concat(c.Drops, c.Adds) {
		if o.Kind.IsOfColumn() && !slices.Contains(modified, o.Name) {
			modified = append(modified, o.Name)
		}
	}

	for _, o := range c.Drops {
		switch name := dialect.Quote(o.Name); o.Kind {
		case ForeignKey:
			statements = slices.Insert(statements, 0, alter+"DROP FOREIGN KEY "+name)
		case Partitioning:
			statements = append(statements, alter+"REMOVE PARTITIONING")
		case Index, Unique:
			clauses = append(clauses, "DROP KEY "+name)
		case Check:
			clauses = append(clauses, "DROP CONSTRAINT "+name)
		case TableRemark:
			clauses = append(clauses, "COMMENT ''")
		}
	}
	for _, name := range modified {
		objects := Select(slices.Concat(kept, c.Adds), func(o Object) bool { return o.Kind.IsOfColumn() && o.Name == name })
		clauses = append(clauses, "MODIFY "+dialect.Quote(name)+" "+defineInMySQL(dialect, columns[name], objects))
	}

	var last []string
	for _, o := range c.Adds {
		switch o.Kind {
		case Index, Unique:
			clauses = append(clauses, "ADD "+o.SQL)
		case Check:
			clauses = append(clauses, "ADD CONSTRAINT "+dialect.Quote(o.Name)+" CHECK ("+o.SQL+")")
		case TableRemark:
			clauses = append(clauses, "COMMENT "+QuoteText(dialect, o.Comment))
		case TableCollation:
			charset, _, _ := strings.Cut(o.SQL, "_")
			clauses = append(clauses, "DEFAULT CHARACTER SET "+charset+" COLLATE "+o.SQL)
		case Partitioning:
			last = append(last, alter+"PARTITION BY "+o.SQL)
		}
	}

	if len(clauses) > 0 {
		statements = append(statements, alter+strings.Join(clauses, ", "))
	}
	return append(statements, last...)
}

// defineInMySQL returns the definition of a column that has some objects.
func defineInMySQL(dialect sqldb.Dialect, c MySQLColumn, objects []Object) string {
	parts := map[Kind]string{Type: c.Type, NotNull: " NULL"}
	if c.IsKey {
		parts[NotNull] = " NOT NULL"
	}
	for _, o := range objects {
		parts[o.Kind] = map[Kind]string{
			Type:       o.SQL,
			Generation: " GENERATED ALWAYS AS (" + o.SQL + ") STORED",
			NotNull:    " NOT NULL",
			Default:    " DEFAULT " + o.SQL,
			OnUpdate:   " ON UPDATE " + o.SQL,
			Identity:   " AUTO_INCREMENT",
			Invisible:  " INVISIBLE",
			Remark:     " COMMENT " + QuoteText(dialect, o.Comment),
		}[o.Kind]
	}
	if parts[Generation] != "" && dialect == sqldb.MariaDB { // it takes neither NULL nor NOT NULL there
		parts[NotNull] = ""
	}
	return parts[Type] + parts[Generation] + parts[NotNull] + parts[Default] + parts[OnUpdate] +
		parts[Identity] + parts[Invisible] + parts[Remark]
}

// DiffersFromExpression returns the condition for the rows in which a column does not have the value that its
// Generation would store. c is the column, or nil if the table lacks it.
func DiffersFromExpression(o Object, c *cells.Column) string {
	stored := "(" + o.SQL + ")"
	if c != nil && slices.Contains([]string{"date", "time", "datetime", "decimal"}, c.Type) {
		stored = "CAST(" + stored + " AS " + c.Declaration + ")"
	} else if c != nil && c.Kind.IsInteger() {
		stored = "ROUND" + stored
	}
	return "NOT (" + sqldb.MySQL.Quote(o.Name) + " <=> " + stored + ")"
}
