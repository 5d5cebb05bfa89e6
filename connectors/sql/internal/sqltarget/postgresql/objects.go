package postgresql

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// A whole database is copied from the statements of pg_dump. restorer.go creates the objects, and largeobjects.go copies
// the large ones. DDL is part of a transaction, so a rehearsal does all that the last step of a cutover will do, and rolls
// that back (rehearsal.go). It ends by comparing the dumps of both databases (dumpcheck.go), and removes differences with
// statements (corrections.go) or by creating a table again (rebuilds.go).

const (
	ownSchema   = store.OwnPrefix + "database"
	recordTable = ownSchema + "." + store.OwnPrefix + "objects"
	largeTable  = ownSchema + "." + store.OwnPrefix + "large_objects"

	createOwnTables = `CREATE TABLE IF NOT EXISTS ` + recordTable + ` (id int PRIMARY KEY, record text NOT NULL);
		CREATE TABLE IF NOT EXISTS ` + largeTable + ` (oid oid PRIMARY KEY, version text NOT NULL, pending text, refusal text)`
)

// objectSteps implements [dialect.ObjectSteps].
type objectSteps struct {
	*Dialect
	list listTables
}

type listTables = func() (replica.OwnTables, error)

func (d *Dialect) ObjectSteps(list listTables) dialect.ObjectSteps { return objectSteps{d, list} }

func (p objectSteps) CopyLarge(ctx context.Context, r dbobjects.Request) (response dbobjects.Response, err error) {
	switch r.Op {
	case dbobjects.OpCompareLarge:
		return p.large.compare(ctx, r, p.list)
	case dbobjects.OpWriteLarge:
		err = p.large.write(ctx, r.Pieces)
	default:
		response.Gaps, err = p.large.grant(ctx, r.Page)
	}
	return response, err
}

func (d *Dialect) ListObjects(
	ctx context.Context, request dbobjects.Request,
) (present map[string]dbobjects.Object, gaps []tablescan.SchemaGap, err error) {
	err = d.InTransaction(ctx, func(tx *batches.Transaction) error {
		r, err := newRestorer(ctx, tx)
		if err != nil {
			return err
		}

		present = r.present
		if request.Op == dbobjects.OpSecure {
			return r.secureRows(ctx, request.Database)
		}
		return nil
	})
	if err == nil && request.IsWayBack && request.Op == dbobjects.OpSecure {
		gaps, err = d.catchUpContents(ctx, request.Database, present)
	}
	return present, gaps, err
}

// withRecord calls change in a transaction, and then stores the restorer's record.
func (p objectSteps) withRecord(ctx context.Context, change func(*restorer) error) error {
	return p.InTransaction(ctx, func(tx *batches.Transaction) error {
		create := slices.Concat([]string{lockTypes, ddl.CreateSchema(ownSchema), createOwnTables},
			sqldb.PostgreSQL.CloseToAnonymous(recordTable), sqldb.PostgreSQL.CloseToAnonymous(largeTable))
		if err := tx.ExecAll(ctx, create...); err != nil {
			return err
		}

		r, err := newRestorer(ctx, tx)
		if err != nil {
			return err
		}
		if r.record, err = wholedb.ReadRecord(ctx, tx, recordTable); err != nil {
			return err
		}
		if err := change(r); err != nil {
			return err
		}

		const upsert = "INSERT INTO " + recordTable + " VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET record = $1"
		_, err = tx.ExecContext(ctx, upsert, r.record.Encode())
		return err
	})
}

func (p objectSteps) Plan(ctx context.Context, d *dbobjects.Database) (gaps []tablescan.SchemaGap, _ error) {
	err := p.InTransaction(ctx, func(tx *batches.Transaction) error {
		r, err := newRestorer(ctx, tx)
		if err != nil {
			return err
		}

		roles, err := r.missingRoles(ctx, d)
		if err != nil {
			return err
		}
		for _, role := range roles {
			gaps = append(gaps, role.Gap(true))
		}

		available, err := sqldb.List(ctx, tx, "SELECT name FROM pg_available_extensions")
		for _, o := range d.Objects {
			if o.Kind == dbobjects.Extension && !slices.Contains(available, o.Name.Table) {
				gaps = append(gaps, o.Refusal("the extension is not installed there"))
			}
		}
		gaps = append(gaps, wholedb.LeftOut(d, r.present)...)
		return err
	})
	return gaps, err
}

// Prepare creates the early objects. A refusal shows in the tables that need the object, and in the rehearsal. It returns the
// topics of the tables that have come too early.
func (p objectSteps) Prepare(ctx context.Context, d *dbobjects.Database) (resyncs []string, _ error) {
	hasCreated := false
	err := p.withRecord(ctx, func(r *restorer) (err error) {
		if r.record.Source != "" && r.record.Source != d.ID {
			return fmt.Errorf("it already gets the whole database %s, and can't get %s too. If that pipeline has ended, run "+
				"DROP SCHEMA %s CASCADE in the target", r.record.Source, d.ID, ownSchema)
		}
		r.record.Source = d.ID
		hasCreated, err = r.createEarly(ctx, d)
		return err
	})
	if err != nil || !hasCreated {
		return nil, err
	}

	tables, err := p.list()
	if err != nil {
		return nil, err
	}

	for _, t := range tables.Current {
		if lacks, err := p.full.LacksExpressions(ctx, t); err != nil {
			return nil, err
		} else if lacks {
			resyncs = append(resyncs, tables.Topics[t.Name])
		}
	}
	return resyncs, nil
}

func (p objectSteps) Restore(ctx context.Context) (gaps []tablescan.SchemaGap, _ error) {
	err := p.withRecord(ctx, func(r *restorer) (err error) {
		if r.record.Rehearsed == nil {
			return wholedb.ErrNotRehearsed
		}
		if _, gaps, err = r.rebuild(ctx, r.record.Rebuilds); err != nil {
			return err
		}

		ofObjects, err := r.createRest(ctx, r.record.Rehearsed)
		gaps, r.record.Early, r.record.Rebuilds = append(gaps, ofObjects...), nil, nil
		return err
	})
	return gaps, err
}

func (p objectSteps) Forget(ctx context.Context) error {
	return p.InTransaction(ctx, func(tx *batches.Transaction) error {
		return tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+recordTable+", "+largeTable, "DROP SCHEMA IF EXISTS "+ownSchema)
	})
}

// catchUpContents advances the sequences of an old database that belong to no table. Frameworks such as Hibernate take their keys
// from those. It only names the materialized views, since a list of objects does not tell in which order to refresh them.
func (d *Dialect) catchUpContents(
	ctx context.Context, source *dbobjects.Database, present wholedb.ByKey,
) (gaps []tablescan.SchemaGap, _ error) {
	for _, o := range source.Objects {
		switch subject, exists := present[o.Identity]; { // the identity of a detail is the key of its object
		case exists && o.Kind == dbobjects.Contents:
			o.Kind = "the current rows of"
			gaps = append(gaps, o.Gap("the way back does not refresh it. Run REFRESH MATERIALIZED VIEW "+subject.Identity))

		case exists && o.Kind == dbobjects.Value:
			cause, err := store.Attempt(ctx, d.InTransaction, func(tx *batches.Transaction) error {
				return tx.ExecAll(ctx, o.SQL)
			})
			if err != nil {
				return nil, err
			} else if cause != nil {
				gaps = append(gaps, o.Refusal(serverError(cause).Message))
			}
		}
	}
	return gaps, nil
}
