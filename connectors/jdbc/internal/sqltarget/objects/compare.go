package objects

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// portableKinds are the objects that an application would also miss in another kind of database.
var portableKinds = []string{
	dbobjects.View, dbobjects.MaterializedView, dbobjects.Function, dbobjects.Procedure, dbobjects.Trigger, dbobjects.Event,
	dbobjects.Policy, dbobjects.Rule, dbobjects.Sequence, dbobjects.Extension, dbobjects.RowSecurity, dbobjects.Grant,
	dbobjects.Unseen, "aggregate", "foreign table", "package", "the inheritance of",
}

// defaultGrant is in every new database of PostgreSQL, so no application misses it in another kind of database.
const defaultGrant = dbobjects.Grant + " privileges on schema public to PUBLIC"

// compare returns what a target with schema: full lacks.
func (k *Keeper) compare(ctx context.Context, d *dbobjects.Database, r dbobjects.Request) (gaps []tablescan.SchemaGap, _ error) {
	present, err := k.readPresent(ctx, d, r.Op)
	if err != nil {
		return nil, err
	}

	reason, lacks := "only schema: database copies that", func(o dbobjects.Object) bool { return !present.has(o) }
	if !k.isSameKind(d) {
		names := map[[2]string]bool{}
		for _, o := range present {
			names[[2]string{o.Kind, o.Name.Table}] = true
		}
		reason = "that is only copied between servers of the same kind"
		lacks = func(o dbobjects.Object) bool {
			return slices.Contains(portableKinds, o.Kind) && o.Key() != defaultGrant && !names[[2]string{o.Kind, o.Name.Table}]
		}
	}

	if r.IsWayBack {
		reason = "the way back copies only the rows of tables"
	}
	if r.IsWayBack && r.Op == dbobjects.OpSecure && k.store.DB.Dialect == sqldb.PostgreSQL {
		if gaps, err = k.catchUpContents(ctx, d, present); err != nil {
			return nil, err
		}
	}

	for _, o := range d.Objects {
		gap, isMissing := o.Gap(reason), !o.IsDetail && lacks(o)
		switch o.Kind {
		case dbobjects.Table:
			if isPartition := r.IsWayBack && o.Name != o.Table; !isPartition {
				isMissing = o.LeftOut != ""
			}
		case dbobjects.LargeObjects: // they are data, and nothing tells whether those of the target are the same
			isMissing, gap.IsRefused = true, !present.has(o)
		}
		if isMissing {
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}

// catchUpContents advances the sequences of an old database that belong to no table. Frameworks such as Hibernate take their keys
// from those. It only names the materialized views, since a list of objects does not tell in which order to refresh them.
func (k *Keeper) catchUpContents(
	ctx context.Context, d *dbobjects.Database, present byKey,
) (gaps []tablescan.SchemaGap, _ error) {
	for _, o := range d.Objects {
		switch subject, exists := present[o.Identity]; { // the identity of a detail is the key of its object
		case exists && o.Kind == dbobjects.Contents:
			o.Kind = "the current rows of"
			gaps = append(gaps, o.Gap("the way back does not refresh it. Run REFRESH MATERIALIZED VIEW "+subject.Identity))

		case exists && o.Kind == dbobjects.Value:
			cause, err := store.Attempt(ctx, k.store.InTransaction, func(tx *batches.Transaction) error {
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

func (k *Keeper) readPresent(ctx context.Context, d *dbobjects.Database, op dbobjects.Op) (present byKey, err error) {
	switch db := k.store.DB; {
	case db.IsMissingFile():
		return nil, nil
	case db.Dialect == sqldb.SQLite:
		rows, err := sqldb.Texts(ctx, db, "SELECT type, name FROM sqlite_schema")
		objects := make([]dbobjects.Object, len(rows))
		for i, row := range rows {
			objects[i].Kind, objects[i].Identity, objects[i].Name.Table = row[0], row[1], row[1]
		}
		return index(objects), err
	case db.Dialect.IsMySQL():
		return mySQL{Store: k.store}.readPresent(ctx, d)
	}

	err = k.store.InTransaction(ctx, func(tx *batches.Transaction) error {
		r, err := newRestorer(ctx, tx)
		if err != nil {
			return err
		}

		present = r.present
		if op == dbobjects.OpSecure {
			return r.secureRows(ctx, d)
		}
		return nil
	})
	return present, err
}
