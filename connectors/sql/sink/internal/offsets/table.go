package offsets

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/naming"
)

// TableKey is the setting that names the table.
const TableKey = "offsets.table.name"

// tableFields returns the columns of the table.
func tableFields() []cells.Field {
	fields := []cells.Field{
		cells.NewField("connector", connectapi.StringSchema),
		cells.NewField("topic", connectapi.StringSchema),
		cells.NewField("topic_partition", connectapi.Int32Schema),
		cells.NewField("epoch", connectapi.Int64Schema),
		cells.NewField("next_offset", connectapi.Int64Schema),
		cells.NewField("history", connectapi.OptionalStringSchema),
	}
	for i := range 3 {
		fields[i].IsKey = true
	}
	return fields
}

// TableName returns the name of the table. It has the case of names without quotes, so that it is easy to query.
func TableName(d sqldb.Dialect, setting string) (sqldb.TableName, error) {
	name, err := d.ParseTableName(d.Fold(setting))
	if err := cmp.Or(err, naming.CheckLength(d, name.Schema), naming.CheckLength(d, name.Table)); err != nil {
		return name, connectapi.ConfigError(TableKey, err)
	}
	return name, nil
}

// CheckTable returns an error if a table that exists can't keep offsets.
func CheckTable(description *sqldb.Table) error {
	for _, f := range tableFields() {
		if description.Column(f.Name) == nil {
			return connectapi.ConfigErrorf(TableKey,
				"table %s has no column %s; name a table that is not used for anything else", description.Name, f.Name)
		}
	}
	if !description.HasTransactions {
		return catalog.WithoutTransactionsError(description.Name)
	}
	return nil
}

// createTable creates the table if it is missing. Another task may do so at the same time.
func (o *Store) createTable(ctx context.Context) error {
	description, err := o.DB.Describe(ctx, o.DB, o.Table)
	if err != nil {
		return err
	}
	if description != nil {
		return CheckTable(description)
	}

	fields := tableFields()
	for i := range fields {
		fields[i].Name = o.DB.Dialect.Fold(fields[i].Name)
	}
	collation, err := catalog.KeyCollation(ctx, o.DB)
	if err != nil {
		return err
	}
	statement := catalog.CreateTable(o.DB, o.Table, fields, collation)
	_, createErr := o.DB.ExecContext(ctx, statement)
	if description, err = o.DB.Describe(ctx, o.DB, o.Table); err != nil || description != nil {
		return err
	}
	return fmt.Errorf("running %s: %w", statement, cmp.Or(createErr, errors.New("the table does not show")))
}

// SQL returns a statement with the name of the table for TABLE, and the dialect's parameters for the question marks.
func (o *Store) SQL(text string) string {
	parts := strings.Split(text, "?")
	for i := range len(parts) - 1 {
		parts[i] += o.DB.Dialect.Param(i + 1)
	}
	return strings.Replace(strings.Join(parts, ""), "TABLE", o.DB.Dialect.QuoteTable(o.Table), 1)
}

// OfPartition ends a statement about the row of one partition.
const OfPartition = " WHERE connector = ? AND topic = ? AND topic_partition = ?"

// lock adds n to the epoch of a partition, and returns its row, which is made if it is missing. It waits for
// any transaction that still writes the partition.
func (o *Store) lock(ctx context.Context, tx *batches.Transaction, tp connectapi.TopicPartition, n int64) (claim, error) {
	statement := o.SQL("UPDATE TABLE SET epoch = epoch + ?" + OfPartition)
	if _, err := tx.ExecContext(ctx, statement, n, o.Connector, tp.Topic, tp.Partition); err != nil {
		return claim{}, err
	}

	var c claim
	var history sql.NullString
	query := o.SQL("SELECT epoch, next_offset, history FROM TABLE" + OfPartition)
	err := tx.QueryRowContext(ctx, query, o.Connector, tp.Topic, tp.Partition).Scan(&c.epoch, &c.stored.next, &history)
	c.stored.readHistoryColumn(history.String)
	if !errors.Is(err, sql.ErrNoRows) {
		return c, err
	}

	statement = o.SQL("INSERT INTO TABLE (connector, topic, topic_partition, epoch, next_offset) VALUES (?, ?, ?, 1, 0)")
	_, err = tx.ExecContext(ctx, statement, o.Connector, tp.Topic, tp.Partition)
	return claim{epoch: 1}, err
}

// sortedPartitions returns the keys of a map in the order in which all tasks lock their rows.
func sortedPartitions[V any](m map[connectapi.TopicPartition]V) []connectapi.TopicPartition {
	return slices.SortedFunc(maps.Keys(m), func(a, b connectapi.TopicPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}
