package fullschema

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// A new or dropped attribute of a composite type changes all its values, so the source resyncs each table that has the type. The
// target's type follows when the first of those loads begins. It does not follow other structures, since a table that lags
// behind would change it back.

// attribute is a field of a composite type, as SQL.
type attribute struct{ name, declared string }

// FollowComposites alters the composite types that the staging table of a step needs. It leaves alone a type that is not as the
// table's last structure had it, since that is the user's or has followed already. If the server refuses, the column gets a text.
func (m *Manager) FollowComposites(ctx context.Context, s *replica.Step) error {
	if m.DB.Dialect != sqldb.PostgreSQL || s.Structure == nil || !slices.ContainsFunc(s.Structure.Types, isComposite) {
		return nil
	}

	record, err := m.ReadRecord(ctx, m.ReaderFor(ctx), s.Table.Name)
	if err != nil || record.Structure == nil {
		return err
	}

	former := slices.Concat(record.FormerTypes, record.Structure.Types)
	for _, wanted := range s.Structure.Types {
		if !isComposite(wanted) {
			continue
		}

		_, err := store.Attempt(ctx, m.InSeparateTransaction, func(tx *batches.Transaction) error {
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
	if err := tx.ExecAll(ctx, LockTypes); err != nil {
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
