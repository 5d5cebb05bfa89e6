package postgresql

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Tables in PostgreSQL share their extensions, enums and domains. Each table's structure has those that it needs, and tables may be
// at different points of the log. So nothing is done to a type that could change a value: an enum only ever gains labels.

// lockTypes keeps two tasks from creating the same type. The number spells "penstock". With that search path, the server prints
// expressions as the source has.
const lockTypes = "SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)"

// PrepareUserTypes creates the extensions and types that a table needs in PostgreSQL. It returns what the server has refused.
func (d *Dialect) PrepareUserTypes(
	ctx context.Context, t *replica.Table, design *ddl.Design, mode dialect.TypeMode,
) (refusals []dialect.Refusal, _ error) {
	server := d.SchemaServer()
	if store.SharedTransactionOf(ctx) != nil { // a new constraint would wait for the locks of that transaction
		mode = dialect.WidenTypes
	}

	extensions := design.Extensions
	if slices.ContainsFunc(t.Columns, func(c replica.Column) bool { return server.HoldsInPostGIS(c.Type) }) {
		extensions = append(slices.Clip(extensions), replica.Name{Namespace: server.PostGIS, Table: "postgis"})
	}
	for _, e := range extensions {
		create := "CREATE EXTENSION IF NOT EXISTS " + d.Quote(e.Table) + " SCHEMA " + d.Quote(e.Namespace) + " CASCADE"
		refused, err := d.changeType(ctx, "extension "+e.Table, e, func(ctx context.Context, tx *batches.Transaction) (difference, err error) {
			return nil, tx.ExecAll(ctx, ddl.CreateSchema(e.Namespace), create)
		})
		if refusals = append(refusals, refused...); err != nil {
			return nil, err
		}
	}

	var former []tablestream.UserType
	if mode == dialect.FollowTypes {
		record, err := d.full.ReadRecord(ctx, d.ReaderFor(ctx), t.Name)
		if err != nil {
			return nil, err
		}
		former = slices.Concat(record.FormerTypes, cmp.Or(record.Structure, &tablestream.Structure{}).Types)
	}

	for _, u := range design.UserTypes {
		var was tablestream.UserType
		for _, f := range former {
			if f.Name == u.Name {
				was.SQL, was.Checks = cmp.Or(was.SQL, f.SQL), slices.Concat(was.Checks, f.Checks)
			}
		}

		prepare := func(ctx context.Context, tx *batches.Transaction) (difference, err error) {
			return prepareType(ctx, tx, was, u, mode)
		}
		refused, err := d.changeType(ctx, "type "+u.Name.String(), []any{was, u, mode}, prepare)
		if refusals = append(refusals, refused...); err != nil {
			return nil, err
		}
	}
	return refusals, nil
}

// changeType changes a type or an extension in a transaction of its own. Tables that ask for the same change at the same time
// share that transaction. inputs has all that the change depends on.
func (d *Dialect) changeType(
	ctx context.Context, object string, inputs any, change func(context.Context, *batches.Transaction) (difference, err error),
) ([]dialect.Refusal, error) {
	key, _ := json.Marshal(inputs) // texts and numbers always can be
	return lockstep.Once(ctx, string(key), func() ([]dialect.Refusal, error) {
		return d.runTypeChange(lockstep.Aside(ctx), object, string(key), change)
	})
}

func (d *Dialect) runTypeChange(
	ctx context.Context, object, key string, change func(context.Context, *batches.Transaction) (difference, err error),
) ([]dialect.Refusal, error) {
	result, err, _ := d.typeChanges.Do(key, func() (any, error) {
		var difference error
		cause, err := store.Attempt(ctx, d.InSeparateTransaction, func(tx *batches.Transaction) (err error) {
			if err = tx.ExecAll(ctx, lockTypes); err == nil {
				difference, err = change(ctx, tx)
			}
			return err
		})

		var refusals []dialect.Refusal
		if cause != nil {
			refusals = append(refusals, dialect.Refusal{Object: object, Cause: cause})
		}
		if difference != nil {
			refusals = append(refusals, dialect.Refusal{Object: "the exact labels of " + object, Cause: difference})
		}
		return refusals, err
	})
	return result.([]dialect.Refusal), err
}

// prepareType creates or alters a type. was has what the table's earlier structures have said about it.
func prepareType(ctx context.Context, tx *batches.Transaction, was, u tablestream.UserType, mode dialect.TypeMode) (difference, _ error) {
	const query = "SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)"
	name := ddl.QuoteName(sqldb.PostgreSQL, u.Name)
	found, err := sqldb.Texts(ctx, tx, query, name)
	if err != nil {
		return nil, err
	}

	var statements []string
	if len(found) == 0 {
		create := map[string]string{
			tablestream.EnumType:   "CREATE TYPE " + name + " AS ENUM " + ddl.QuoteLabels(sqldb.PostgreSQL, u.Labels),
			tablestream.DomainType: "CREATE DOMAIN " + name + " AS " + u.SQL,
			"":                     "CREATE TYPE " + name + " AS " + u.SQL,
		}[u.Kind]
		if err := tx.ExecAll(ctx, ddl.CreateSchema(u.Name.Namespace), create); err != nil {
			return nil, err
		}
		found, mode = [][]string{{"", ""}}, dialect.FollowTypes
	}

	switch {
	case u.Kind == tablestream.EnumType:
		statements, difference, err = addLabels(ctx, tx, name, u.Labels)
	case u.Kind == tablestream.DomainType && mode == dialect.FollowTypes:
		statements, err = followDomain(ctx, tx, was, u, found[0][0] == "true")
	}
	if err != nil {
		return nil, err
	}
	if mode == dialect.FollowTypes && u.Comment != found[0][1] {
		statements = append(statements, "COMMENT ON TYPE "+name+" IS "+ddl.QuoteText(sqldb.PostgreSQL, u.Comment))
	}
	return difference, tx.ExecAll(ctx, statements...)
}

const labelsQuery = "SELECT enumlabel FROM pg_enum WHERE enumtypid = $1::regtype ORDER BY enumsortorder"

// addLabelOfRow gives an enum a label that a row of a table has before any structure has it, and reports whether it could.
func (d *Dialect) addLabelOfRow(ctx context.Context, t *replica.Table, enum, label string) (isAdded bool, _ error) {
	cause, err := store.Attempt(ctx, d.InSeparateTransaction, func(tx *batches.Transaction) error {
		rows, err := sqldb.Texts(ctx, tx, labelsQuery, enum)
		if err != nil {
			return err
		}

		statement := "ALTER TYPE " + enum + " ADD VALUE IF NOT EXISTS " + ddl.QuoteText(sqldb.PostgreSQL, label)
		if later := labelsAfter(t, slices.Concat(rows...), label); len(later) > 0 {
			statement += " BEFORE " + ddl.QuoteText(sqldb.PostgreSQL, later[0])
		}
		return tx.ExecAll(ctx, statement)
	})
	return cause == nil && err == nil, err
}

// labelsAfter returns those labels of an enum that follow a new one in the source. The schemas of the columns list the labels,
// but do not name their types. So the column counts that has the new label, and most of the others.
func labelsAfter(t *replica.Table, labels []string, added string) (later []string) {
	among := func(list string) []string {
		return slices.DeleteFunc(slices.Clone(labels), func(label string) bool { return !strings.Contains(list, ","+label+",") })
	}

	mostShared := 0
	for _, c := range t.Columns {
		list, _ := cmp.Or(c.Type.Elem, c.Type).Schema.Parameter("allowed")
		list = "," + list + ","
		if _, rest, isListed := strings.Cut(list, ","+added+","); isListed && len(among(list)) > mostShared {
			mostShared, later = len(among(list)), among(","+rest)
		}
	}
	return later
}

// addLabels returns the statements that give an enum the labels that it lacks, and how it then differs from the wanted one.
func addLabels(ctx context.Context, tx *batches.Transaction, name string, wanted []string) (statements []string, difference, _ error) {
	labels, err := sqldb.List(ctx, tx, labelsQuery, name)

	for i, label := range slices.Backward(wanted) {
		if slices.Contains(labels, label) {
			continue
		}
		statement, at := "ALTER TYPE "+name+" ADD VALUE "+ddl.QuoteText(sqldb.PostgreSQL, label), len(labels)
		if i+1 < len(wanted) {
			statement, at = statement+" BEFORE "+ddl.QuoteText(sqldb.PostgreSQL, wanted[i+1]), slices.Index(labels, wanted[i+1])
		}
		statements, labels = append(statements, statement), slices.Insert(labels, at, label)
	}
	return statements, compareLabels(labels, wanted), err
}

// compareLabels returns how an enum that has all wanted labels differs from the wanted one, or nil.
func compareLabels(labels, wanted []string) error {
	shared := slices.DeleteFunc(slices.Clone(labels), func(label string) bool { return !slices.Contains(wanted, label) })
	switch {
	case !slices.Equal(shared, wanted):
		return fullschema.ErrLabelOrder
	case len(labels) > len(wanted):
		return fullschema.ErrOtherLabels
	}
	return nil
}

// followDomain returns the statements that give a domain the constraints of the source. It drops only those that the source has had,
// since any other is the user's.
func followDomain(ctx context.Context, tx *batches.Transaction, was, u tablestream.UserType, isNotNull bool) ([]string, error) {
	name := ddl.QuoteName(sqldb.PostgreSQL, u.Name)
	rows, err := sqldb.Texts(ctx, tx, "SELECT conname, pg_get_expr(conbin, 0) FROM pg_constraint WHERE contypid = $1::regtype AND contype = 'c'", name)
	alter, quote := "ALTER DOMAIN "+name, sqldb.PostgreSQL.Quote

	var statements []string
	for _, row := range rows {
		isOfSource := slices.ContainsFunc(slices.Concat(was.Checks, u.Checks), func(c tablestream.Check) bool { return c.Name == row[0] })
		if isOfSource && !slices.ContainsFunc(u.Checks, func(c tablestream.Check) bool { return c.Name == row[0] && c.SQL == row[1] }) {
			statements = append(statements, alter+" DROP CONSTRAINT "+quote(row[0]))
		}
	}
	for _, c := range u.Checks {
		if !slices.ContainsFunc(rows, func(row []string) bool { return c.Name == row[0] && c.SQL == row[1] }) {
			statements = append(statements, alter+" ADD CONSTRAINT "+quote(c.Name)+" CHECK ("+c.SQL+")"+map[bool]string{true: " NOT VALID"}[c.IsNotValid])
		}
	}

	switch isWanted := strings.HasSuffix(u.SQL, " NOT NULL"); {
	case isWanted && !isNotNull:
		statements = append(statements, alter+" SET NOT NULL")
	case !isWanted && isNotNull && strings.HasSuffix(was.SQL, " NOT NULL"):
		statements = append(statements, alter+" DROP NOT NULL")
	}
	return statements, err
}

// A new or dropped attribute of a composite type changes all its values, so the source resyncs each table that has the type. The
// target's type follows when the first of those loads begins. It does not follow other structures, since a table that lags
// behind would change it back.

// attribute is a field of a composite type, as SQL.
type attribute struct{ name, declared string }

// FollowComposites alters the composite types that the staging table of a step needs. It leaves alone a type that is not as the
// table's last structure had it, since that is the user's or has followed already. If the server refuses, the column gets a text.
func (d *Dialect) FollowComposites(ctx context.Context, s *replica.Step) error {
	if s.Structure == nil || !slices.ContainsFunc(s.Structure.Types, isComposite) {
		return nil
	}

	record, err := d.full.ReadRecord(ctx, d.ReaderFor(ctx), s.Table.Name)
	if err != nil || record.Structure == nil {
		return err
	}

	former := slices.Concat(record.FormerTypes, record.Structure.Types)
	for _, wanted := range s.Structure.Types {
		if !isComposite(wanted) {
			continue
		}

		_, err := store.Attempt(ctx, d.InSeparateTransaction, func(tx *batches.Transaction) error {
			return followComposite(ctx, tx, former, wanted)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func isComposite(u tablestream.UserType) bool { return u.Kind == "" && strings.HasPrefix(u.SQL, "(") }

func followComposite(
	ctx context.Context, tx *batches.Transaction, former []tablestream.UserType, wanted tablestream.UserType,
) error {
	if err := tx.ExecAll(ctx, lockTypes); err != nil {
		return err
	}

	name := ddl.QuoteName(sqldb.PostgreSQL, wanted.Name)
	present, sql, err := readAttributes(ctx, tx, name)
	isOfSource := slices.ContainsFunc(former, func(u tablestream.UserType) bool { return u.Name == wanted.Name && u.SQL == sql })
	if err != nil || sql == wanted.SQL || !isOfSource {
		return err
	}

	// Let the server parse the wanted definition, by creating a temporary type from it.
	model := ddl.QuoteName(sqldb.PostgreSQL, replica.Name{Namespace: wanted.Name.Namespace, Table: store.NewIndexName()})
	if err := tx.ExecAll(ctx, "CREATE TYPE "+model+" AS "+wanted.SQL); err != nil {
		return err
	}

	attributes, _, err := readAttributes(ctx, tx, model)
	if err != nil {
		return err
	}
	return tx.ExecAll(ctx, append(alterComposite(name, present, attributes), "DROP TYPE "+model)...)
}

// readAttributes returns the attributes of a composite type, and its definition as in a structure.
func readAttributes(ctx context.Context, tx *batches.Transaction, name string) (attributes []attribute, sql string, _ error) {
	const query = `SELECT quote_ident(attname), format_type(atttypid, atttypmod) FROM pg_attribute JOIN pg_type y ON typrelid = attrelid
		WHERE y.oid = to_regtype($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`

	rows, err := sqldb.Texts(ctx, tx, query, name)
	var parts []string
	for _, row := range rows {
		attributes, parts = append(attributes, attribute{row[0], row[1]}), append(parts, row[0]+" "+row[1])
	}
	return attributes, "(" + strings.Join(parts, ", ") + ")", err
}

// alterComposite returns the statements that give a type other attributes. New ones can only be added at the end.
func alterComposite(name string, present, wanted []attribute) (statements []string) {
	alter := "ALTER TYPE " + name
	isNamedIn := func(all []attribute, a attribute) bool {
		return slices.ContainsFunc(all, func(other attribute) bool { return other.name == a.name })
	}

	for _, a := range present {
		switch hasSameType := len(wanted) > 0 && wanted[0].declared == a.declared; {
		case hasSameType && wanted[0].name == a.name:
			wanted = wanted[1:]
		case hasSameType && !isNamedIn(wanted, a) && !isNamedIn(present, wanted[0]):
			statements, wanted = append(statements, alter+" RENAME ATTRIBUTE "+a.name+" TO "+wanted[0].name), wanted[1:]
		default:
			statements = append(statements, alter+" DROP ATTRIBUTE "+a.name)
		}
	}

	for _, a := range wanted {
		statements = append(statements, alter+" ADD ATTRIBUTE "+a.name+" "+a.declared)
	}
	return statements
}

var unknownLabel = regexp.MustCompile(`(?s)^invalid input value for enum (.+?): "(.*)"$`)

// widenType widens an enum or a domain, which takes no time. Other columns go back to their Native.
func (d *Dialect) widenType(ctx context.Context, t *replica.Table, e *pgconn.PgError) (hasRoom bool, _ error) {
	domain := "ALTER DOMAIN " + ddl.QuoteName(sqldb.PostgreSQL, replica.Name{Namespace: e.SchemaName, Table: e.DataTypeName})

	var statement string
	switch label := unknownLabel.FindStringSubmatch(e.Message); {
	case e.DataTypeName != "" && e.ConstraintName != "":
		statement = domain + " DROP CONSTRAINT IF EXISTS " + d.Quote(e.ConstraintName)
	case e.DataTypeName != "":
		statement = domain + " DROP NOT NULL"
	case label != nil:
		return d.addLabelOfRow(ctx, t, label[1], label[2])
	default:
		return d.full.RevertColumns(ctx, t, func(c *replica.Column, present *dialect.Present) string {
			native := ddl.Object{Kind: ddl.Type, Name: c.Name, SQL: c.Native}
			if actual, _ := present.Of(native); mayHaveRefused(e, c, actual) {
				return ddl.RetypeInPostgreSQL(native, actual)
			}
			return ""
		})
	}

	cause, err := d.full.TryStatements(ctx, statement)
	return cause == nil && err == nil, err
}

// mayHaveRefused reports whether a column with some actual type may have caused an error about a value.
func mayHaveRefused(e *pgconn.PgError, c *replica.Column, actual string) bool {
	switch {
	case strings.HasPrefix(e.Where, "COPY") && !fullschema.NamesWord(strings.ReplaceAll(e.Where, ":", " "), c.Name):
		return false
	case e.Routine == "boolin":
		return actual == "boolean" && c.Type.Kind.IsInteger()
	}
	return c.Native == "TEXT" && actual != "text"
}
