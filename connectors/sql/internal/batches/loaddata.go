package batches

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// MySQL takes rows fastest with LOAD DATA LOCAL. But that skips or changes the rows that INSERT would refuse, and only warns. So each
// such statement follows a savepoint, and is taken back unless it has stored all rows without a warning. Its table then gets INSERT.
//
// The driver sends only a registered reader, which has a random name and exists for one statement. It never sends a file.

const (
	minLoadedRows = 100
	maxLoadedRows = 9999 // Galera may commit after 10,000 rows
)

// DataLoader remembers whether a table of MySQL takes LOAD DATA. Its zero value has yet to find that out.
type DataLoader struct{ isChecked, isAllowed bool }

// The servers that only speak MySQL's protocol may commit within the statement.
const allowsLoadDataQuery = `
SELECT 'yes' FROM information_schema.tables t JOIN information_schema.engines e ON e.engine = t.engine
WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND e.transactions = 'YES' AND e.savepoints = 'YES'
	AND @@local_infile AND VERSION() NOT REGEXP 'TiDB|Vitess|OceanBase'`

func (l *DataLoader) takes(ctx context.Context, tx *Transaction, s statements.Statement) bool {
	if !l.isChecked { // a broken connection shows in the next statement
		found, _ := sqldb.Texts(ctx, tx, allowsLoadDataQuery, s.Table.Name.Catalog, s.Table.Name.Table)
		l.isChecked, l.isAllowed = true, len(found) > 0
	}

	hasOriginals := func(c *cells.Column) bool { return c.IsLenient || c.CellCharset != "" }
	return l.isAllowed && !slices.ContainsFunc(s.Columns, hasOriginals)
}

// runLoad inserts rows of a load into MySQL.
func (b *Batch) runLoad(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (err error) {
	for len(rows) >= minLoadedRows && tx.Loader.takes(ctx, tx, s) {
		n := min(len(rows), maxLoadedRows)
		if tx.Loader.isAllowed, err = b.loadData(ctx, tx, s, rows[:n]); err != nil {
			return err
		}
		if tx.Loader.isAllowed {
			rows = rows[n:]
		}
	}

	_, err = b.runPrepared(ctx, tx, s, rows)
	return err
}

// loadData stores all rows as they are, or none.
func (b *Batch) loadData(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (isStored bool, _ error) {
	const savepoint = "SAVEPOINT penstock_load"
	if err := tx.ExecAll(ctx, savepoint); err != nil {
		return false, err
	}

	data, name := b.buffer[:0], rand.Text()
	for _, row := range rows {
		data = b.appendTextRow(data, row)
	}
	b.keepBuffer(data)
	mysql.RegisterReaderHandler(name, func() io.Reader { return bytes.NewReader(data) })
	defer mysql.DeregisterReaderHandler(name)

	result, err := tx.ExecContext(ctx, loadDataSQL(s, name))
	if _, isRefused := errors.AsType[*mysql.MySQLError](err); err != nil && !isRefused {
		return false, err
	}
	if err == nil {
		var warnings int
		if err := tx.QueryRowContext(ctx, "SHOW COUNT(*) WARNINGS").Scan(&warnings); err != nil {
			return false, err
		}
		if stored, _ := result.RowsAffected(); warnings == 0 && stored == int64(len(rows)) {
			return true, nil
		}
	}

	if undoErr := tx.ExecAll(ctx, "ROLLBACK TO "+savepoint); undoErr != nil { // a deadlock has ended the whole transaction
		return false, cmp.Or(err, undoErr)
	}
	return false, nil
}

// loadDataSQL spells its delimiters so that no sql_mode changes them.
func loadDataSQL(s statements.Statement, reader string) string {
	const d = sqldb.MySQL
	var fields, conversions []string
	for i, c := range s.Columns {
		field := fmt.Sprint("@penstock_", i)
		switch {
		case c.IsBinary(d):
			conversions = append(conversions, fmt.Sprintf("%s = UNHEX(%s)", d.Quote(c.Name), field))
		case c.Kind == table.Bits, c.Type == "year": // a text means something else there
			conversions = append(conversions, fmt.Sprintf("%s = CAST(%s AS UNSIGNED)", d.Quote(c.Name), field))
		default:
			field = d.Quote(c.Name)
		}
		fields = append(fields, field)
	}

	query := fmt.Sprintf(`LOAD DATA LOCAL INFILE 'Reader::%s' INTO TABLE %s CHARACTER SET utf8mb4
		FIELDS TERMINATED BY X'09' ESCAPED BY X'5C' LINES TERMINATED BY X'0A' (%s)`, reader, d.QuoteTable(s.Table.Name), strings.Join(fields, ", "))
	if len(conversions) > 0 {
		query += " SET " + strings.Join(conversions, ", ")
	}
	return query
}
