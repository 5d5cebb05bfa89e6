package objects

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

const (
	ownSchema   = store.OwnPrefix + "database"
	recordTable = ownSchema + "." + store.OwnPrefix + "objects"
	largeTable  = ownSchema + "." + store.OwnPrefix + "large_objects"

	createOwnTables = `CREATE TABLE IF NOT EXISTS ` + recordTable + ` (id int PRIMARY KEY, record text NOT NULL);
		CREATE TABLE IF NOT EXISTS ` + largeTable + ` (oid oid PRIMARY KEY, version text NOT NULL, pending text, refusal text)`
)

// postgreSQL has the steps for that server.
type postgreSQL struct {
	*store.Store
	full *fullschema.Manager
	list listTables
}

// withRecord calls change in a transaction, and then stores the restorer's record.
func (p postgreSQL) withRecord(ctx context.Context, change func(*restorer) error) error {
	return p.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := tx.ExecAll(ctx, fullschema.LockTypes, ddl.CreateSchema(ownSchema), createOwnTables); err != nil {
			return err
		}

		r, err := newRestorer(ctx, tx)
		if err != nil {
			return err
		}
		if r.record, err = readRecord(ctx, tx, recordTable); err != nil {
			return err
		}
		if err := change(r); err != nil {
			return err
		}

		const upsert = "INSERT INTO " + recordTable + " VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET record = $1"
		_, err = tx.ExecContext(ctx, upsert, r.record.encode())
		return err
	})
}

func (p postgreSQL) plan(ctx context.Context, d *dbobjects.Database) (gaps []tablescan.SchemaGap, _ error) {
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

		rows, err := sqldb.Texts(ctx, tx, "SELECT name FROM pg_available_extensions")
		available := slices.Concat(rows...)
		for _, o := range d.Objects {
			if o.Kind == dbobjects.Extension && !slices.Contains(available, o.Name.Table) {
				gaps = append(gaps, o.Refusal("the extension is not installed there"))
			}
		}
		gaps = append(gaps, leftOut(d, r.present)...)
		return err
	})
	return gaps, err
}

// prepare creates the early objects. A refusal shows in the tables that need the object, and in the rehearsal. It returns the
// topics of the tables that have come too early.
func (p postgreSQL) prepare(ctx context.Context, d *dbobjects.Database) (resyncs []string, _ error) {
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

func (p postgreSQL) restore(ctx context.Context) (gaps []tablescan.SchemaGap, _ error) {
	err := p.withRecord(ctx, func(r *restorer) (err error) {
		if r.record.Rehearsed == nil {
			return errNotRehearsed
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

func (p postgreSQL) forget(ctx context.Context) error {
	return p.InTransaction(ctx, func(tx *batches.Transaction) error {
		return tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+recordTable+", "+largeTable, "DROP SCHEMA IF EXISTS "+ownSchema)
	})
}
