package postgresql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/inventory"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// dumpSettings are those that the SQL of pg_dump relies on.
const dumpSettings = `SET LOCAL search_path = pg_catalog; SET LOCAL check_function_bodies = off; SET LOCAL jit = off;
	SET LOCAL standard_conforming_strings = on; SET LOCAL xmloption = content; SET LOCAL IntervalStyle = postgres`

// restorer creates objects in one transaction of PostgreSQL.
type restorer struct {
	tx      *batches.Transaction
	present wholedb.ByKey
	record  *wholedb.Record

	created map[string]string // the SQL of the objects that the transaction has created or replaced, by their keys
}

func newRestorer(ctx context.Context, tx *batches.Transaction) (*restorer, error) {
	if err := tx.ExecAll(ctx, dumpSettings); err != nil {
		return nil, err
	}
	r := &restorer{tx: tx, created: map[string]string{}}
	return r, r.readPresent(ctx)
}

func (r *restorer) list(ctx context.Context) ([]dbobjects.Object, error) {
	return inventory.PostgreSQL(func(sql string) ([][]string, error) { return sqldb.Texts(ctx, r.tx, sql) })
}

func (r *restorer) readPresent(ctx context.Context) error {
	objects, err := r.list(ctx)
	r.present = wholedb.Index(objects)
	return err
}

// try runs statements atomically. It returns the server's refusal as the cause.
func (r *restorer) try(ctx context.Context, statements ...string) (cause, err error) {
	return store.TrySavepoint(ctx, r.tx, func() error { return r.tx.ExecAll(ctx, statements...) })
}

// tryDumped is like try for SQL of a dump that may call functions, which may rely on the database's search path.
func (r *restorer) tryDumped(ctx context.Context, sql string) (cause, err error) {
	if cause, err = r.try(ctx, sql); adviseSearchPath(cause) == "" {
		return cause, err
	}
	return r.try(ctx, useDatabaseSearchPath, sql, dumpSettings)
}

// rehearse undoes all that run does. Calls may be nested.
func (r *restorer) rehearse(ctx context.Context, run func() error) error {
	if err := r.tx.ExecAll(ctx, "SAVEPOINT rehearsal"); err != nil {
		return err
	}
	return cmp.Or(run(), r.tx.ExecAll(ctx, "ROLLBACK TO rehearsal", "RELEASE rehearsal"))
}

// secureRows turns on row level security, which the tables that a user has prepared may lack.
func (r *restorer) secureRows(ctx context.Context, d *dbobjects.Database) error {
	for _, o := range d.Objects {
		if o.Kind != dbobjects.RowSecurity || o.SQL == "" || r.present.Has(o) {
			continue
		}
		if cause, err := r.try(ctx, o.SQL); err != nil {
			return err
		} else if cause == nil {
			r.present[o.Key()] = o
		}
	}
	return nil
}

// isShared reports whether the full schema also creates and alters such an object, as long as a table uses it.
func isShared(o dbobjects.Object) bool {
	return o.Kind == dbobjects.Type || o.Kind == dbobjects.Sequence
}

// runsAsOwner reports whether a routine would lend its callers the privileges of the sink, which owns it until the cutover.
func runsAsOwner(o dbobjects.Object) bool {
	return o.IsRoutine() && strings.Contains(o.SQL, " SECURITY DEFINER")
}

// createEarly creates and records the objects that tables depend on, and reports whether any was missing. It replaces only
// routines that it has created.
func (r *restorer) createEarly(ctx context.Context, d *dbobjects.Database) (hasCreated bool, _ error) {
	if err := r.followRenames(ctx, d); err != nil {
		return false, err
	}

	early := slices.DeleteFunc(slices.Clone(d.Objects), func(o dbobjects.Object) bool { return !o.IsEarly })
	_, err := wholedb.CreateAll(early, func(o dbobjects.Object) (cause, err error) {
		at := slices.IndexFunc(r.record.Early, func(was dbobjects.Object) bool { return was.Key() == o.Key() })
		switch {
		case o.IsDetail || o.Key() == dbobjects.SearchPath:
			return r.create(ctx, o)
		case !r.present.Has(o):
			cause, err = r.create(ctx, o)
			hasCreated = hasCreated || cause == nil
		case at >= 0 && o.IsRoutine() && r.record.Early[at].SQL != o.SQL:
			cause, err = r.create(ctx, o)
		case at >= 0 || !isShared(o):
			return nil, nil
		}
		if cause != nil || err != nil {
			return cause, err
		}

		if at >= 0 {
			r.record.Early[at] = o
		} else {
			r.record.Early = append(r.record.Early, o)
		}
		if runsAsOwner(o) {
			return nil, r.tx.ExecAll(ctx, "REVOKE ALL ON "+o.Key()+" FROM PUBLIC")
		}
		return nil, nil
	})
	return hasCreated, err
}

// followRenames renames the early functions and collations as the source has, since a generated column would keep the old ones.
func (r *restorer) followRenames(ctx context.Context, d *dbobjects.Database) error {
	for i, was := range r.record.Early {
		at := slices.IndexFunc(d.Objects, func(o dbobjects.Object) bool { return o.Address == was.Address })
		if at < 0 || !was.IsRoutine() && was.Kind != "collation" {
			continue
		}

		o := d.Objects[at]
		if o.Name == was.Name || o.Name.Namespace != was.Name.Namespace {
			continue
		}

		if cause, err := r.try(ctx, "ALTER "+was.Key()+" RENAME TO "+sqldb.PostgreSQL.Quote(o.Name.Table)); err != nil {
			return err
		} else if cause == nil {
			if o.IsRoutine() { // its body may have changed too
				o.SQL = was.SQL
			}
			delete(r.present, was.Key())
			r.record.Early[i], r.present[o.Key()] = o, dbobjects.Object{}
		}
	}
	return nil
}

// create creates an object, or replaces it if that is possible without a loss.
func (r *restorer) create(ctx context.Context, o dbobjects.Object) (cause, err error) {
	switch {
	case o.Kind == dbobjects.Contents: // the functions that the view calls may rely on the usual search path
		return r.try(ctx, useDatabaseSearchPath, o.SQL, dumpSettings)
	case !r.present.Has(o) || o.Kind == "default acl":
		statements := []string{o.SQL}
		if slices.Contains([]string{dbobjects.Table, dbobjects.View, dbobjects.MaterializedView, dbobjects.Sequence}, o.Kind) {
			statements = closed(o.SQL, o.Identity) // the source's own grants follow
		}
		if cause, err = r.try(ctx, statements...); o.IsDetail && serverError(cause).Code == duplicateObject {
			return nil, err
		}
	case o.IsRoutine() || o.Kind == dbobjects.View:
		cause, err = r.try(ctx, strings.Replace(o.SQL, "CREATE ", "CREATE OR REPLACE ", 1))
	case o.Kind == dbobjects.Trigger || o.Kind == dbobjects.Policy || o.Kind == dbobjects.Rule:
		cause, err = r.try(ctx, "DROP "+o.Key(), o.SQL)
	case o.Kind == textSearchConfiguration:
		return r.try(ctx, strings.ReplaceAll(o.SQL[strings.Index(o.SQL, ";")+1:], "\n    ADD MAPPING ", "\n    ALTER MAPPING "))
	default:
		return nil, nil
	}

	if cause == nil {
		r.created[o.Key()] = o.SQL
	}
	return cause, err
}

const textSearchConfiguration = "text search configuration"

const useDatabaseSearchPath = `SET LOCAL search_path TO DEFAULT;
SELECT pg_catalog.set_config(option_name, option_value, true)
FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, pg_options_to_table(setconfig)
WHERE datname = current_database() AND setrole = 0 AND option_name = 'search_path'`

// createRest creates all objects that are missing, and returns what the target still lacks.
func (r *restorer) createRest(ctx context.Context, d *dbobjects.Database) ([]tablescan.SchemaGap, error) {
	gaps, err := r.dropOutdated(ctx, wholedb.Index(d.Objects))
	if err != nil {
		return nil, err
	}
	roles, err := r.missingRoles(ctx, d)
	if err != nil {
		return nil, err
	}

	causes, err := wholedb.CreateAll(d.Objects, func(o dbobjects.Object) (cause, err error) { return r.create(ctx, o) })
	if err != nil {
		return nil, err
	}

	isNeeded := make([]bool, len(roles))
	for _, o := range d.Objects {
		cause := causes[o.Key()]
		if cause == nil || o.IsDetail && errors.Is(cause, wholedb.ErrNeedsOther) {
			continue
		}

		e := serverError(cause)
		at := slices.IndexFunc(roles, func(role dbobjects.Role) bool { return strings.Contains(e.Message, `"`+role.Name+`"`) })
		if at >= 0 && e.Code == undefinedObject {
			isNeeded[at] = true
			if o.IsDetail { // the role stands for all its grants
				continue
			}
		}
		gaps = append(gaps, o.Refusal(e.Message+adviseSearchPath(cause)))
	}

	for i, role := range slices.Backward(roles) {
		gaps = slices.Insert(gaps, 0, role.Gap(isNeeded[i]))
	}
	return append(gaps, wholedb.LeftOut(d, r.present)...), nil
}

// dropOutdated removes the early objects that the source has dropped or changed since. Those that a table uses have to stay.
func (r *restorer) dropOutdated(ctx context.Context, wanted wholedb.ByKey) (gaps []tablescan.SchemaGap, _ error) {
	for _, was := range slices.Backward(r.record.Early) {
		if !r.present.Has(was) {
			continue
		}
		if runsAsOwner(was) { // the grants of a dump begin with the default ones
			if _, err := r.try(ctx, "GRANT ALL ON "+was.Key()+" TO PUBLIC"); err != nil {
				return nil, err
			}
		}

		now, isWanted := wanted[was.Key()]
		if now.SQL == was.SQL || !isWanted && r.present[was.Key()].IsOfSchema {
			continue
		}

		cause, err := r.try(ctx, "DROP "+was.Key())
		if cause != nil && !isWanted {
			cause, err = r.moveToDropped(ctx, was, cause)
		}

		isAlteredInPlace := isWanted && (isShared(was) || was.IsRoutine() || was.Kind == textSearchConfiguration)
		switch {
		case err != nil:
			return nil, err
		case cause == nil:
			delete(r.present, was.Key())
		case !isAlteredInPlace:
			gap := was.Refusal(serverError(cause).Message)
			gap.Object, gap.IsRefused = "the source's change or removal of "+was.Key(), isWanted
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}

// droppedUsersQuery selects the schema of dropped tables in which all users of the object with the address $1 are.
const droppedUsersQuery = `
SELECT min(schema) FROM pg_depend, pg_identify_object(classid, objid, 0) AS id (type, unused, name, identity),
	substring(identity FROM '"` + fullschema.DroppedPrefix + `(?:[^"]|"")*"|` + fullschema.DroppedPrefix + `\w*') schema
WHERE refclassid = split_part($1, '/', 1)::oid AND refobjid = split_part($1, '/', 2)::oid AND deptype = 'n'
HAVING bool_and(schema IS NOT NULL)`

// moveToDropped lets an object follow the copies of dropped tables, if only those use it. Otherwise it returns inUse.
func (r *restorer) moveToDropped(ctx context.Context, o dbobjects.Object, inUse error) (cause, err error) {
	rows, err := sqldb.Texts(ctx, r.tx, droppedUsersQuery, r.present[o.Key()].Address)
	if len(rows) == 0 {
		return inUse, err
	}
	return r.try(ctx, "ALTER "+o.Key()+" SET SCHEMA "+rows[0][0])
}

// missingRoles returns the roles that the target lacks. Only a superuser can give objects to a role without a grant of it.
func (r *restorer) missingRoles(ctx context.Context, d *dbobjects.Database) ([]dbobjects.Role, error) {
	present, err := sqldb.List(ctx, r.tx, "SELECT rolname FROM pg_roles")
	if err != nil {
		return nil, err
	}
	missing := slices.DeleteFunc(slices.Clone(d.Roles), func(role dbobjects.Role) bool { return slices.Contains(present, role.Name) })

	user, err := sqldb.Texts(ctx, r.tx, "SELECT quote_ident(current_user) WHERE current_setting('is_superuser') = 'off'")
	for i, role := range missing {
		if role.IsOwner && len(user) > 0 {
			missing[i].SQL += "; GRANT " + sqldb.PostgreSQL.Quote(role.Name) + " TO " + user[0][0]
		}
	}
	return missing, err
}
