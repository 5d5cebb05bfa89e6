package store

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

// SelectCells is [dialect.Sessions.SelectRows] for any driver of package sql.
func SelectCells(ctx context.Context, q sqldb.Querier, query dialect.Query, each func([][]byte) error) error {
	rows, err := q.QueryContext(ctx, query.SQL)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()

	stored, texts := slices.Repeat([]storedCell{{memory: []byte{}}}, query.Columns), make([][]byte, query.Columns)
	var targets []any
	for i := range stored {
		targets = append(targets, &stored[i])
	}

	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		for i := range stored {
			texts[i] = stored[i].text
		}
		if err := each(texts); err != nil {
			return err
		}
	}
	return rows.Err()
}

// storedCell takes a value of any type from a driver, as text or bytes. It is nil for null.
type storedCell struct{ text, memory []byte }

func (c *storedCell) Scan(value any) error {
	switch v := value.(type) {
	case nil:
		c.text = nil
		return nil
	case []byte:
		c.text = append(c.memory, v...)
	case string:
		c.text = append(c.memory, v...)
	case int64:
		c.text = strconv.AppendInt(c.memory, v, 10)
	case float64:
		c.text = strconv.AppendFloat(c.memory, v, 'g', -1, 64)
	default:
		c.text = fmt.Append(c.memory, v)
	}
	c.memory = c.text[:0]
	return nil
}
