package tableread

import (
	"errors"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// The database does not enforce a key that only a rule names. Each target would treat a duplicate key in its own way:
// one keeps both rows, another only the last, and a third fails. So a load checks such a key, and pauses the table if
// it finds a duplicate. A sink asks for a load if a later insert meets another row.

// RepeatedKeyError ends the load of a table whose rule names a key that is not unique.
type RepeatedKeyError struct {
	table   string
	columns []string
}

func (e *RepeatedKeyError) Error() string {
	return fmt.Sprintf("the key (%s) that a rule gives table %s is not unique. Correct the rule, or remove the repeated rows "+
		"and resume the table", strings.Join(e.columns, ", "), e.table)
}

// KeyCheck checks the key of one table. A nil check accepts all rows.
type KeyCheck struct {
	table *Member
	keys  *repeatFinder
	key   []byte // reused
}

// NewKeyCheck returns nil unless only a rule names the key of a table.
func NewKeyCheck(t *Member) *KeyCheck {
	const hashesInMemory = 1 << 18
	if len(t.Key) > 0 || !t.Projection.HasKey() {
		return nil
	}
	return &KeyCheck{table: t, keys: newRepeatFinder(hashesInMemory)}
}

// Add is called for each row that is sent.
func (c *KeyCheck) Add(row *sourcedb.Row) (err error) {
	if c == nil {
		return nil
	}
	if c.key, err = c.table.Projection.AppendKey(c.key[:0], row); err != nil {
		return err
	}
	if len(row.Originals) > 0 {
		c.key = c.table.Projection.AppendKeyIdentity(c.key, row)
	}
	return c.explain(c.keys.Add(c.key))
}

// Finish is called after the last row.
func (c *KeyCheck) Finish() error {
	if c == nil {
		return nil
	}
	return c.explain(c.keys.Finish())
}

// Close removes the check's temporary files.
func (c *KeyCheck) Close() {
	if c != nil {
		c.keys.Close()
	}
}

func (c *KeyCheck) explain(err error) error {
	if !errors.Is(err, errRepeatedKey) {
		return err
	}
	return &RepeatedKeyError{table: c.table.Name.String(), columns: c.table.Projection.KeyNames()}
}
