package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// A key in MySQL has at most 16 columns and 3,072 bytes, which its texts share. If a table has more columns in its key, or gets a
// longer value, its key becomes a hidden column with a hash of them. Its texts then have no limit, and an index of their prefixes
// finds the rows. Only the catalog says whether a table has that column, so any task can add it.

const (
	maxKeyColumns     = 16
	maxKeyBytes       = 3072
	bytesPerCharacter = 4
)

// hasVariableLength reports whether a column of a key gets its length from the room in the index.
func hasVariableLength(c replica.Column) bool {
	return c.Native == cells.KeyText || c.Native == cells.KeyBytes
}

// keyLength returns how many characters or bytes of a column with a variable length fit into the key.
func keyLength(t *replica.Table, c *replica.Column) int {
	const maxFixedBytes = 32
	room, sharers := maxKeyBytes, 0
	for _, i := range t.Key[:min(len(t.Key), maxKeyColumns)] {
		switch name, size, _ := sqldb.ParseType(t.Columns[i].Native); {
		case hasVariableLength(t.Columns[i]):
			sharers++
		case name == "varchar":
			room -= size * bytesPerCharacter
		default:
			room -= maxFixedBytes
		}
	}

	length := room / max(sharers, 1)
	if c.Native == cells.KeyText {
		length /= bytesPerCharacter
	}
	if declared, isKnown := cells.DeclaredLength(c.Type); isKnown && c.IsCompact {
		return min(length, max(declared, 1))
	}
	return length
}

// hashedKey returns the definitions of the column with the hash, and of the two indexes.
func (d *Dialect) hashedKey(t *replica.Table) []string {
	var hashes, prefixes []string
	for _, i := range t.Key {
		c := &t.Columns[i]
		name := d.Quote(c.Name)
		value, prefix := name, name
		if c.Type.Kind == table.Float32 { // it would be printed with six digits
			value += " + 0e0"
		}
		if hasVariableLength(*c) {
			prefix += fmt.Sprintf("(%d)", keyLength(t, c))
		}
		hashes, prefixes = append(hashes, "SHA2("+value+", 256)"), append(prefixes, prefix)
	}

	invisible, key := "/*!80023 INVISIBLE */", "PRIMARY KEY"
	if d.server.isMariaDB { // it allows no generated column in a primary key
		invisible, key = "INVISIBLE", "UNIQUE KEY "+store.KeyHashColumn
	}
	return []string{
		store.KeyHashColumn + " BINARY(32) AS (UNHEX(SHA2(CONCAT(" + strings.Join(hashes, ", ") + "), 256))) STORED " + invisible,
		key + " (" + store.KeyHashColumn + ")",
		"KEY " + store.OwnPrefix + "prefixes (" + strings.Join(prefixes[:min(len(prefixes), maxKeyColumns)], ", ") + ")",
	}
}

// defineUnlimited is like DefineColumn for a table with a hashed key.
func (d *Dialect) defineUnlimited(t *replica.Table, c *replica.Column) string {
	switch name := d.Quote(c.Name); c.Native {
	case cells.KeyText:
		return name + " LONGTEXT " + cells.KeyCharacterSet + " COLLATE " + d.server.collation + " NOT NULL"
	case cells.KeyBytes:
		return name + " LONGBLOB NOT NULL"
	}
	return d.DefineColumn(t, c)
}

// IsKeyTooLong reports whether MySQL could not write a row since a value is too long for its share of the key.
func (d *Dialect) IsKeyTooLong(t *replica.Table, err error) bool {
	const dataTooLong = 1406
	e := serverError(err)
	isToBlame := func(c replica.Column) bool {
		isNamed := e.Number == dataTooLong && strings.Contains(e.Message, "'"+c.Name+"'")
		return hasVariableLength(c) && (isNamed || errors.Is(err, cells.ErrTooLong))
	}
	return err != nil && !t.IsPrepared && slices.ContainsFunc(t.Columns, isToBlame)
}

// WidenKey gives a table a hashed key, unless it has one.
func (d *Dialect) WidenKey(ctx context.Context, t *replica.Table) error {
	var clauses []string
	for _, i := range t.Key {
		if c := &t.Columns[i]; hasVariableLength(*c) {
			clauses = append(clauses, "MODIFY "+d.defineUnlimited(t, c))
		}
	}
	for _, part := range d.hashedKey(t) {
		clauses = append(clauses, "ADD "+part)
	}

	d.Cache.Layouts.Clear()
	return d.InTransaction(ctx, func(tx *batches.Transaction) error {
		present, err := d.Describe(ctx, tx, d.NameOf(t))
		if err != nil || present.Columns[store.KeyHashColumn] != nil {
			return err
		}
		err = d.AllowingWidth(ctx, tx, t, func() error {
			return tx.ExecAll(ctx, "ALTER TABLE "+d.Quoted(t)+" DROP PRIMARY KEY, "+strings.Join(clauses, ", "))
		})
		if err != nil {
			return fmt.Errorf("making room for a key of more than %d bytes: %w", maxKeyBytes, err)
		}
		return nil
	})
}
