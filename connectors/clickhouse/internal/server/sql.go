package server

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
)

// The columns that the sink adds to the tables that it creates with a key.
const (
	VersionColumn = "_version"
	DeletedColumn = "_deleted"
)

var (
	nameEscaper = strings.NewReplacer(`\`, `\\`, "`", "\\`")
	textEscaper = strings.NewReplacer(`\`, `\\`, `'`, `\'`)
)

// Quote returns a name as an identifier.
func Quote(name string) string { return "`" + nameEscaper.Replace(name) + "`" }

// Literal returns a text as a string literal.
func Literal(text string) string { return "'" + textEscaper.Replace(text) + "'" }

// List returns names as identifiers, with commas between them.
func List(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = Quote(name)
	}
	return strings.Join(quoted, ", ")
}

// CreateTable creates a table, and its database if necessary. Its parts are the definitions of its columns and indexes. With a
// key it is a ReplacingMergeTree.
func (c *Client) CreateTable(ctx context.Context, name string, parts, key []string) error {
	engine := "MergeTree ORDER BY tuple()"
	if len(key) > 0 {
		parts = append(slices.Clip(parts), VersionColumn+" UInt64", DeletedColumn+" UInt8")
		engine = fmt.Sprintf("ReplacingMergeTree(%s, %s) ORDER BY (%s)", VersionColumn, DeletedColumn, List(key))
	}
	if err := c.Check(ctx, true); err != nil {
		return err
	}

	statement := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s) ENGINE = %s", c.Table(name), strings.Join(parts, ", "), engine)
	if err := c.Exec(ctx, statement); !IsMissingTable(err) {
		return err
	}
	if err := c.Exec(ctx, "CREATE DATABASE IF NOT EXISTS "+Quote(c.Database())); err != nil {
		return err
	}
	return c.Exec(ctx, statement)
}

// Insert is encoded rows for one table.
type Insert struct {
	Table   string
	Columns []string
	Format  string
	Data    []byte

	// Kept are columns that the rows lack, and that are copied from the present rows with the same Key. The other fields are only
	// needed with them.
	Kept    []string
	Key     []string
	Types   []string // of Columns
	Deleted string   // the column that marks deleted rows
}

// Insert inserts rows. If the server refuses one, it has inserted none, and the error is marked with table.Reject.
func (c *Client) Insert(ctx context.Context, in Insert) error {
	values, err := c.settings(ctx)
	switch {
	case err != nil:
	case len(in.Kept) > 0:
		err = c.Exec(ctx, c.patchStatement(in))
	default:
		values.Set("query", fmt.Sprintf("INSERT INTO %s (%s) FORMAT %s", c.Table(in.Table), List(in.Columns), in.Format))
		_, err = c.call(ctx, values, in.Data, c.options.Timeout)
	}

	if hasCode(err, dataCodes) {
		return table.Reject(err)
	}
	return err
}

// patchStatement returns a statement that has the rows in it, and joins them to those of the table.
func (c *Client) patchStatement(in Insert) string {
	var structure, selected []string
	for i, name := range in.Columns {
		structure, selected = append(structure, Quote(name)+" "+in.Types[i]), append(selected, "_new."+Quote(name))
	}
	for _, name := range in.Kept {
		selected = append(selected, "_old."+Quote(name))
	}

	target, key := c.Table(in.Table), List(in.Key)
	changes := fmt.Sprintf("SELECT * FROM format(%s, %s, unhex('%s'))",
		in.Format, Literal(strings.Join(structure, ", ")), hex.EncodeToString(in.Data))
	present := fmt.Sprintf("SELECT %s, %s FROM %s FINAL WHERE (%[1]s) IN (SELECT %[1]s FROM _changes) AND %[4]s = 0",
		key, List(in.Kept), target, Quote(in.Deleted))
	return fmt.Sprintf("INSERT INTO %s (%s, %s) WITH _changes AS (%s) SELECT %s FROM _changes AS _new LEFT JOIN (%s) AS _old USING (%s)",
		target, List(in.Columns), List(in.Kept), changes, strings.Join(selected, ", "), present, key)
}
