package fullschema

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Tables in PostgreSQL share their extensions, enums and domains. Each table's structure has those that it needs, and tables may be
// at different points of the log. So nothing is done to a type that could change a value: an enum only ever gains labels.

// typeMode says how far prepareTypes goes with a type that exists.
type typeMode uint8

const (
	widenTypes  typeMode = iota // it only makes the type accept more values
	followTypes                 // it also gives a domain the constraints of the source
)

// LockTypes keeps two tasks from creating the same type. The number spells "penstock". With that search path, the server prints
// expressions as the source has.
const LockTypes = "SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)"

var (
	errOtherLabels = errors.New("PostgreSQL removes no labels")
	errLabelOrder  = errors.New("its labels have another order, so its values sort differently. PostgreSQL can't move a label: " +
		"create the type again in the target, and convert its columns")
)

// PrepareTypes implements [replica.Furnisher].
func (m *Manager) PrepareTypes(ctx context.Context, t *replica.Table, s *tablestream.Structure) error {
	_, err := m.prepareTypes(ctx, t, ddl.NewDesign(m.SchemaServer(), t, s, nil), widenTypes)
	return err
}

// prepareTypes creates the extensions and types that a table needs in PostgreSQL. It returns what the server has refused.
func (m *Manager) prepareTypes(
	ctx context.Context, t *replica.Table, design *ddl.Design, mode typeMode,
) (refusals []refusal, _ error) {
	d, server := m.DB.Dialect, m.SchemaServer()
	if d != sqldb.PostgreSQL {
		return nil, nil
	}
	if store.SharedTransactionOf(ctx) != nil { // a new constraint would wait for the locks of that transaction
		mode = widenTypes
	}

	extensions := design.Extensions
	if slices.ContainsFunc(t.Columns, func(c replica.Column) bool { return server.HoldsInPostGIS(c.Type) }) {
		extensions = append(slices.Clip(extensions), replica.Name{Namespace: server.PostGIS, Table: "postgis"})
	}
	for _, e := range extensions {
		create := "CREATE EXTENSION IF NOT EXISTS " + d.Quote(e.Table) + " SCHEMA " + d.Quote(e.Namespace) + " CASCADE"
		refused, err := m.changeType(ctx, "extension "+e.Table, e, func(ctx context.Context, tx *batches.Transaction) (difference, err error) {
			return nil, tx.ExecAll(ctx, ddl.CreateSchema(e.Namespace), create)
		})
		if refusals = append(refusals, refused...); err != nil {
			return nil, err
		}
	}

	var former []tablestream.UserType
	if mode == followTypes {
		record, err := m.ReadRecord(ctx, m.ReaderFor(ctx), t.Name)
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
		refused, err := m.changeType(ctx, "type "+u.Name.String(), []any{was, u, mode}, prepare)
		if refusals = append(refusals, refused...); err != nil {
			return nil, err
		}
	}
	return refusals, nil
}

// changeType changes a type or an extension in a transaction of its own. Tables that ask for the same change at the same time
// share that transaction. inputs has all that the change depends on.
func (m *Manager) changeType(
	ctx context.Context, object string, inputs any, change func(context.Context, *batches.Transaction) (difference, err error),
) ([]refusal, error) {
	key, _ := json.Marshal(inputs) // texts and numbers always can be
	return lockstep.Once(ctx, string(key), func() ([]refusal, error) {
		return m.runTypeChange(lockstep.Aside(ctx), object, string(key), change)
	})
}

func (m *Manager) runTypeChange(
	ctx context.Context, object, key string, change func(context.Context, *batches.Transaction) (difference, err error),
) ([]refusal, error) {
	result, err, _ := m.typeChanges.Do(key, func() (any, error) {
		var difference error
		cause, err := store.Attempt(ctx, m.InSeparateTransaction, func(tx *batches.Transaction) (err error) {
			if err = tx.ExecAll(ctx, LockTypes); err == nil {
				difference, err = change(ctx, tx)
			}
			return err
		})

		var refusals []refusal
		if cause != nil {
			refusals = append(refusals, refusal{object: object, cause: cause})
		}
		if difference != nil {
			refusals = append(refusals, refusal{object: "the exact labels of " + object, cause: difference})
		}
		return refusals, err
	})
	return result.([]refusal), err
}

// prepareType creates or alters a type. was has what the table's earlier structures have said about it.
func prepareType(ctx context.Context, tx *batches.Transaction, was, u tablestream.UserType, mode typeMode) (difference, _ error) {
	const query = "SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)"
	d := sqldb.PostgreSQL
	name := ddl.QuoteName(d, u.Name)
	found, err := sqldb.Texts(ctx, tx, query, name)
	if err != nil {
		return nil, err
	}

	var statements []string
	if len(found) == 0 {
		create := map[string]string{
			tablestream.EnumType:   "CREATE TYPE " + name + " AS ENUM " + ddl.QuoteLabels(d, u.Labels),
			tablestream.DomainType: "CREATE DOMAIN " + name + " AS " + u.SQL,
			"":                     "CREATE TYPE " + name + " AS " + u.SQL,
		}[u.Kind]
		if err := tx.ExecAll(ctx, ddl.CreateSchema(u.Name.Namespace), create); err != nil {
			return nil, err
		}
		found, mode = [][]string{{"", ""}}, followTypes
	}

	switch {
	case u.Kind == tablestream.EnumType:
		statements, difference, err = addLabels(ctx, tx, name, u.Labels)
	case u.Kind == tablestream.DomainType && mode == followTypes:
		statements, err = followDomain(ctx, tx, was, u, found[0][0] == "true")
	}
	if err != nil {
		return nil, err
	}
	if mode == followTypes && u.Comment != found[0][1] {
		statements = append(statements, "COMMENT ON TYPE "+name+" IS "+ddl.QuoteText(d, u.Comment))
	}
	return difference, tx.ExecAll(ctx, statements...)
}

const labelsQuery = "SELECT enumlabel FROM pg_enum WHERE enumtypid = $1::regtype ORDER BY enumsortorder"

// addLabelOfRow gives an enum a label that a row of a table has before any structure has it, and reports whether it could.
func (m *Manager) addLabelOfRow(ctx context.Context, t *replica.Table, enum, label string) (isAdded bool, _ error) {
	cause, err := store.Attempt(ctx, m.InSeparateTransaction, func(tx *batches.Transaction) error {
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
	rows, err := sqldb.Texts(ctx, tx, labelsQuery, name)
	labels := slices.Concat(rows...)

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
		return errLabelOrder
	case len(labels) > len(wanted):
		return errOtherLabels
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
