package server

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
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

// ReplacingEngine is the engine of the tables that have a key.
const ReplacingEngine = "ReplacingMergeTree(" + VersionColumn + ", " + DeletedColumn + ")"

// Settings is the clause that makes the server sync an insert to disk before it responds. After a power loss, a table could
// otherwise lack rows whose offsets were stored.
const Settings = "SETTINGS fsync_after_insert = 1, fsync_part_directory = 1"

// CreateTable creates a table, and its database if necessary. Its parts are the definitions of its columns and indexes. With a
// key it is a ReplacingMergeTree.
func (c *Client) CreateTable(ctx context.Context, name string, parts, key []string) error {
	if len(key) == 0 {
		return c.create(ctx, name, parts, "MergeTree ORDER BY tuple() "+Settings)
	}
	return c.CreateReplacing(ctx, name, parts, "ORDER BY ("+List(key)+") "+Settings)
}

// CreateReplacing is like CreateTable for a ReplacingMergeTree with some clauses, such as ORDER BY and [Settings].
func (c *Client) CreateReplacing(ctx context.Context, name string, parts []string, clauses string) error {
	parts = append(slices.Clip(parts), VersionColumn+" UInt64", DeletedColumn+" UInt8")
	return c.create(ctx, name, parts, ReplacingEngine+" "+clauses)
}

func (c *Client) create(ctx context.Context, name string, parts []string, engine string) error {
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

// NativeFormat is the format of blocks of columns.
const NativeFormat = "Native"

// Insert is encoded rows for one table.
type Insert struct {
	Table   string
	Columns []string
	Format  string
	Data    []byte

	Key []string // of the table; empty if rows are only appended

	// Kept are columns that the rows lack, and that are copied from the present rows with the same Key. The other fields are only
	// needed with them.
	Kept    []string
	Types   []string // of Columns
	Deleted string   // the column that marks deleted rows

	MayRepeatKeys bool // the table may have several rows for a key, of which that with the highest VersionColumn counts
}

// Insert inserts rows. If the server refuses one, it has inserted none, and the error is marked with table.Reject.
func (c *Client) Insert(ctx context.Context, in Insert) error {
	err := c.insert(ctx, in.Table, len(in.Key) > 0, func(values url.Values) error {
		if len(in.Kept) > 0 {
			return c.exec(ctx, values, c.patchStatement(in))
		}
		if in.Format == NativeFormat { // as in RowBinary, a column whose type somebody has altered refuses the rows
			values.Set("input_format_native_allow_types_conversion", "0")
		}
		values.Set("query", fmt.Sprintf("INSERT INTO %s (%s) FORMAT %s", c.Table(in.Table), List(in.Columns), in.Format))
		_, err := c.call(ctx, values, in.Data, c.options.Timeout)
		return err
	})

	if hasCode(err, dataCodes) {
		return table.Reject(err)
	}
	return err
}

// InsertSelected runs an INSERT with a SELECT for a table that has a key.
func (c *Client) InsertSelected(ctx context.Context, table, statement string) error {
	return c.insert(ctx, table, true, func(values url.Values) error { return c.exec(ctx, values, statement) })
}

// insert calls send with the settings for an insert.
//
// The server refuses rows for more than 100 partitions at once, as a backfill of a table partitioned by day has. Smaller inserts would
// make at least as many parts, so the rows are sent again without that limit.
func (c *Client) insert(ctx context.Context, table string, hasKey bool, send func(url.Values) error) error {
	values, err := c.settings(ctx)
	if err == nil && hasKey {
		err = c.addQuorum(ctx, values, table)
	}
	if err != nil {
		return err
	}

	refusal := send(values)
	if !isAboutPartitions(refusal) {
		return refusal
	}
	values.Set(partitionLimit, "0")
	if err = send(values); hasCode(err, lockedSettingCodes) || isAboutPartitions(err) {
		return fmt.Errorf("the rows belong to more partitions than %s allows. Let the user raise that setting, remove it from "+
			"clickhouseSettings, or give the table larger partitions: %w", partitionLimit, refusal)
	}
	return err
}

// Truncate removes all rows of a table, whatever its size.
func (c *Client) Truncate(ctx context.Context, table string) error {
	return c.Exec(ctx, "TRUNCATE TABLE "+c.Table(table)+" SETTINGS max_table_size_to_drop = 0")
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
	if in.MayRepeatKeys {
		present += " ORDER BY " + VersionColumn + " DESC LIMIT 1 BY " + key
	}
	return fmt.Sprintf("INSERT INTO %s (%s, %s) WITH _changes AS (%s) SELECT %s FROM _changes AS _new LEFT JOIN (%s) AS _old USING (%s)",
		target, List(in.Columns), List(in.Kept), changes, strings.Join(selected, ", "), present, key)
}
