package postgresql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// largeObjects writes the large objects of PostgreSQL. It lists each copy in largeTable, and never touches other objects.
// A copy gets its version there together with its last piece.
type largeObjects struct {
	*store.Store
	referenced []uint32 // sorted; read for the first page
}

// removeOutdated removes the copies between $1 and $2, unless they are among the numbers $3 with the versions $4.
const removeOutdated = `
WITH outdated AS (
	DELETE FROM ` + largeTable + ` l WHERE oid > $1 AND oid <= $2 AND NOT EXISTS (
		SELECT FROM unnest($3::oid[], $4::text[]) AS wanted (oid, version) JOIN pg_largeobject_metadata USING (oid)
		WHERE oid = l.oid AND version = l.version)
	RETURNING oid)
SELECT count(lo_unlink(oid)) FROM outdated JOIN pg_largeobject_metadata USING (oid)`

const existingQuery = `SELECT oid::text, (version IS NOT NULL)::text FROM pg_largeobject_metadata
	LEFT JOIN ` + largeTable + ` USING (oid) WHERE oid = ANY ($1::oid[])`

func (l *largeObjects) compare(ctx context.Context, r dbobjects.Request, list listTables) (due dbobjects.Response, _ error) {
	wanted := r.Page.Objects
	if r.OnlyReferenced && r.Page.After == 0 && len(wanted) > 0 {
		if err := l.readReferences(ctx, list); err != nil {
			return due, fmt.Errorf("looking for references to large objects: %w", err)
		}
	}

	wanted = slices.DeleteFunc(wanted, func(o dbobjects.LargeObject) bool {
		_, isReferenced := slices.BinarySearch(l.referenced, o.OID)
		return r.OnlyReferenced && !isReferenced
	})
	numbers, versions := make([]uint32, len(wanted)), make([]string, len(wanted))
	for i, o := range wanted {
		numbers[i], versions[i] = o.OID, o.Version
	}

	isOurs := map[string]bool{}
	if err := l.removeOutdated(ctx, r.Page, numbers, versions); err != nil {
		return due, err
	}
	rows, err := sqldb.Texts(ctx, l.DB, existingQuery, numbers)
	for _, row := range rows {
		isOurs[row[0]] = row[1] == "true"
	}

	for _, o := range wanted {
		if ours, exists := isOurs[fmt.Sprint(o.OID)]; !exists {
			due.Page.Objects = append(due.Page.Objects, o)
		} else if !ours {
			taken := dbobjects.Object{Kind: "large object", Identity: fmt.Sprint(o.OID)}
			due.Gaps = append(due.Gaps, taken.Refusal("another large object has its number. Remove that with lo_unlink"))
		}
	}
	return due, err
}

// removeOutdated uses several transactions if the source has removed many objects, since each removal takes a lock.
func (l *largeObjects) removeOutdated(ctx context.Context, page dbobjects.Page, numbers []uint32, versions []string) error {
	const boundQuery = "SELECT COALESCE((SELECT oid FROM " + largeTable + " WHERE oid > $1 AND oid <= $2 " +
		"ORDER BY oid OFFSET $3 LIMIT 1), $2)"
	for after, last := page.After, uint32(0); after < page.Last; after = last {
		err := l.InTransaction(ctx, func(tx *batches.Transaction) error {
			if err := tx.QueryRowContext(ctx, boundQuery, after, page.Last, dbobjects.PageSize).Scan(&last); err != nil {
				return err
			}
			_, err := tx.ExecContext(ctx, removeOutdated, after, last, numbers, versions)
			return err
		})
		if err != nil {
			return fmt.Errorf("removing outdated large objects: %w", err)
		}
	}
	return nil
}

// largeReferencesQuery selects a query for each column in the tables $1 that has the type oid, a domain of it, or an array of those.
const largeReferencesQuery = `
WITH RECURSIVE types AS (
	SELECT 'oid'::regtype::oid AS oid UNION SELECT y.oid FROM pg_type y JOIN types ON types.oid IN (y.typbasetype, y.typelem))
SELECT format('SELECT DISTINCT oid FROM (SELECT %s(%I)::oid FROM %s) AS v (oid) WHERE oid IS NOT NULL',
	CASE typcategory WHEN 'A' THEN 'unnest' END, attname, attrelid::regclass)
FROM pg_attribute JOIN types ON types.oid = atttypid JOIN pg_type USING (oid)
WHERE attrelid = ANY ($1::text[]::regclass[]) AND attnum > 0`

func (l *largeObjects) readReferences(ctx context.Context, list listTables) error {
	tables, err := list()
	if err != nil {
		return err
	}

	var names []string
	for _, t := range tables.Current {
		names = append(names, l.Quoted(t))
	}

	l.referenced = nil
	defer func() { slices.Sort(l.referenced) }()
	return l.InTransaction(ctx, func(tx *batches.Transaction) error {
		queries, err := sqldb.Texts(ctx, tx, largeReferencesQuery, names)
		for i := 0; i < len(queries) && err == nil; i++ {
			err = l.addReferences(ctx, tx, queries[i][0])
		}
		return err
	})
}

func (l *largeObjects) addReferences(ctx context.Context, q sqldb.Querier, query string) error {
	rows, err := q.QueryContext(ctx, query)
	if err != nil {
		return err
	}
	for err == nil && rows.Next() {
		var number uint32
		err = rows.Scan(&number)
		l.referenced = append(l.referenced, number)
	}
	return errors.Join(err, rows.Err(), rows.Close())
}

const writePieces = `
WITH pieces AS (
	SELECT * FROM unnest($1::oid[], $2::bigint[], $3::bytea[], $4::text[], $5::text[]) AS p (oid, start, data, version, pending)
), listed AS (
	INSERT INTO ` + largeTable + ` SELECT oid, version, pending FROM pieces
	ON CONFLICT (oid) DO UPDATE SET version = excluded.version
)
SELECT lo_put(CASE start WHEN 0 THEN lo_create(oid) ELSE oid END, start, COALESCE(data, '')) FROM pieces`

// write stores pieces of large objects. The list must have at most one piece of each object.
func (l *largeObjects) write(ctx context.Context, pieces []dbobjects.Piece) error {
	n := len(pieces)
	numbers, offsets, data := make([]uint32, n), make([]int64, n), make([][]byte, n)
	versions, statements := make([]string, n), make([]string, n)
	for i, p := range pieces {
		numbers[i], offsets[i], data[i], statements[i] = p.OID, p.Offset, p.Data, p.SQL
		if p.Offset+int64(len(p.Data)) == p.Size {
			versions[i] = p.Version
		}
	}

	return l.InTransaction(ctx, func(tx *batches.Transaction) error {
		_, err := tx.ExecContext(ctx, writePieces, numbers, offsets, data, versions, statements)
		return err
	})
}

// runPending runs the statements that wait in some rows. Those that the server refuses keep waiting, for example for a role.
const runPending = `DO $$ DECLARE o record; BEGIN
	FOR o IN SELECT oid, pending %s LOOP
		BEGIN
			EXECUTE o.pending;
			UPDATE ` + largeTable + ` SET pending = NULL, refusal = NULL WHERE oid = o.oid;
		EXCEPTION WHEN syntax_error_or_access_rule_violation THEN
			UPDATE ` + largeTable + ` SET refusal = SQLERRM WHERE oid = o.oid AND refusal IS DISTINCT FROM SQLERRM;
		END;
	END LOOP;
END $$`

func (l *largeObjects) grant(ctx context.Context, page dbobjects.Page) (gaps []tablescan.SchemaGap, _ error) {
	waiting := fmt.Sprintf("FROM %s WHERE oid > '%d' AND oid <= '%d' AND pending IS NOT NULL", largeTable, page.After, page.Last)
	err := l.InTransaction(ctx, func(tx *batches.Transaction) error {
		if err := tx.ExecAll(ctx, fmt.Sprintf(runPending, waiting)); err != nil {
			return err
		}

		rows, err := sqldb.Texts(ctx, tx, "SELECT DISTINCT refusal "+waiting)
		for _, row := range rows {
			gaps = append(gaps, dbobjects.Object{Kind: "the owners and grants of", Identity: "large objects"}.Refusal(row[0]))
		}
		return err
	})
	return gaps, err
}
