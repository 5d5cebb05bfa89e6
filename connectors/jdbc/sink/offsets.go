package sink

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

const offsetTableKey = "offsets.table.name"

// errOffsetsDiffer means that the table of offsets does not have what the task expects.
var errOffsetsDiffer = errors.New("the stored offsets have changed")

// position says how far a partition is written.
type position struct {
	next    int64  // the offset after the last record
	history string // of that record
}

// covers reports whether a record is before the position. One of a topic that was created again is not.
func (p position) covers(origin connectapi.Origin) bool {
	isOfTopic := origin.History == p.history || connectapi.IsEarlierHistory(origin.History, p.history)
	return isOfTopic && origin.Offset < p.next
}

// claim is a task's right to write a partition.
type claim struct {
	epoch   int64
	stored  position
	knownAt time.Time // when the task has read or written stored
}

// offsets keeps the table of exactly_once, which has a row for each partition of a connector. A task that gets a
// partition raises its epoch, which fences the task that had it before. Without exactly_once it has no claims, and
// does nothing.
type offsets struct {
	db        *sqldb.DB
	table     sqldb.TableName
	connector string

	claims    map[connectapi.TopicPartition]claim
	committed connectapi.Offsets                     // in Kafka, when the partitions were assigned
	admitted  []connectapi.Origin                    // the records of the current batch
	pending   map[connectapi.TopicPartition]position // what store has written last
}

// offsetFields returns the columns of the table.
func offsetFields() []cells.Field {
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

// offsetTableName returns the name of the table. It has the case of names without quotes, so that it is easy to query.
func (s *settings) offsetTableName(d sqldb.Dialect) (sqldb.TableName, error) {
	name, err := d.ParseTableName(d.Fold(s.OffsetTable))
	if err := cmp.Or(err, checkLength(d, name.Schema), checkLength(d, name.Table)); err != nil {
		return name, connectapi.ConfigError(offsetTableKey, err)
	}
	return name, nil
}

// checkOffsetTable returns an error if a table that exists can't keep offsets.
func checkOffsetTable(description *sqldb.Table) error {
	for _, f := range offsetFields() {
		if description.Column(f.Name) == nil {
			return connectapi.ConfigErrorf(offsetTableKey,
				"table %s has no column %s; name a table that is not used for anything else", description.Name, f.Name)
		}
	}
	if !description.HasTransactions {
		return withoutTransactionsError(description.Name)
	}
	return nil
}

// createTable creates the table if it is missing. Another task may do so at the same time.
func (o *offsets) createTable(ctx context.Context) error {
	description, err := o.db.Describe(ctx, o.db, o.table)
	if err != nil {
		return err
	}
	if description != nil {
		return checkOffsetTable(description)
	}

	fields := offsetFields()
	for i := range fields {
		fields[i].Name = o.db.Dialect.Fold(fields[i].Name)
	}
	collation, err := keyCollation(ctx, o.db)
	if err != nil {
		return err
	}
	statement := createTable(o.db, o.table, fields, collation)
	_, createErr := o.db.ExecContext(ctx, statement)
	if description, err = o.db.Describe(ctx, o.db, o.table); err != nil || description != nil {
		return err
	}
	return fmt.Errorf("running %s: %w", statement, cmp.Or(createErr, errors.New("the table does not show")))
}

// sql returns a statement with the name of the table for TABLE, and the dialect's parameters for the question marks.
func (o *offsets) sql(text string) string {
	parts := strings.Split(text, "?")
	for i := range len(parts) - 1 {
		parts[i] += o.db.Dialect.Param(i + 1)
	}
	return strings.Replace(strings.Join(parts, ""), "TABLE", o.db.Dialect.QuoteTable(o.table), 1)
}

const ofPartition = " WHERE connector = ? AND topic = ? AND topic_partition = ?"

// lock adds n to the epoch of a partition, and returns its row, which is made if it is missing. It waits for
// any transaction that still writes the partition.
func (o *offsets) lock(ctx context.Context, tx *transaction, tp connectapi.TopicPartition, n int64) (claim, error) {
	statement := o.sql("UPDATE TABLE SET epoch = epoch + ?" + ofPartition)
	if _, err := tx.ExecContext(ctx, statement, n, o.connector, tp.Topic, tp.Partition); err != nil {
		return claim{}, err
	}

	c := claim{knownAt: time.Now()}
	var history sql.NullString
	query := o.sql("SELECT epoch, next_offset, history FROM TABLE" + ofPartition)
	err := tx.QueryRowContext(ctx, query, o.connector, tp.Topic, tp.Partition).Scan(&c.epoch, &c.stored.next, &history)
	if c.stored.history = history.String; !errors.Is(err, sql.ErrNoRows) {
		return c, err
	}

	statement = o.sql("INSERT INTO TABLE (connector, topic, topic_partition, epoch, next_offset) " +
		"VALUES (?, ?, ?, 1, 0)")
	_, err = tx.ExecContext(ctx, statement, o.connector, tp.Topic, tp.Partition)
	return claim{epoch: 1}, err
}

// claimPartitions makes the task the only one that can write some partitions.
func (t *task) claimPartitions(ctx context.Context, partitions connectapi.Offsets) error {
	o := t.offsets
	if err := o.createTable(ctx); err != nil {
		return err
	}

	claims := map[connectapi.TopicPartition]claim{}
	err := t.transact(ctx, func(tx *transaction) (err error) {
		for _, tp := range sortedPartitions(partitions) {
			if claims[tp], err = o.lock(ctx, tx, tp, 1); err != nil {
				return fmt.Errorf("reading table %s: %w", o.table, err)
			}
		}
		return nil
	})
	if err == nil {
		maps.Copy(o.claims, claims)
	}
	return err
}

// reloadOffsets is called after errOffsetsDiffer. The cause is a commit whose answer was lost, a successor, or a
// database that has lost transactions.
func (t *task) reloadOffsets(ctx context.Context) error {
	o := t.offsets
	return t.transact(ctx, func(tx *transaction) error {
		for _, tp := range sortedPartitions(o.claims) {
			known := o.claims[tp]
			now, err := o.lock(ctx, tx, tp, 0)
			isComparable := now.stored.history == known.stored.history || now.stored.next == 0
			isOwnCommit := now.stored.history == o.pending[tp].history
			switch {
			case err != nil:
				return fmt.Errorf("reading table %s: %w", o.table, err)
			case now.epoch > known.epoch:
				return &fencedError{tp, o.table}
			case isComparable && now.stored.next < known.stored.next:
				return lostTransactionsError(tp, now.stored.next, known.stored.next)
			case !isComparable && !isOwnCommit && known.stored.next > 0:
				return connectapi.DataError(fmt.Errorf("the database is back at a time before topic %s was created again "+
					"or restored, and has lost the records of its partition %d. %s", tp.Topic, tp.Partition, adviceForLoss(0)))
			}
			o.claims[tp] = now
		}
		return nil
	})
}

// lostTransactionsError ends the task for good, so that the user learns of the loss. The next task fills the gap.
func lostTransactionsError(tp connectapi.TopicPartition, from, to int64) error {
	return connectapi.DataError(fmt.Errorf("the database has lost the records from offset %d to %d of topic %s, "+
		"partition %d, as after a failover or a restore. %s", from, to-1, tp.Topic, tp.Partition, adviceForLoss(from)))
}

func adviceForLoss(stored int64) string {
	if stored > 0 {
		return "Restart the task, which then writes them again"
	}
	return "Stop the connector, reset its offsets, and resume it: records that the database still has are left out. " +
		"A task that starts without that goes on without the lost records"
}

// fencedError means that another task has got a partition.
type fencedError struct {
	partition connectapi.TopicPartition
	table     sqldb.TableName
}

func (e *fencedError) Error() string {
	return fmt.Sprintf("another task has taken over partition %d of topic %s, so this one has written nothing more. "+
		"If that happens again, look for a connector with the same name that uses table %s",
		e.partition.Partition, e.partition.Topic, e.table)
}

// admit reports whether a record has yet to be written. If so, the offset after it is stored with the batch.
func (t *task) admit(record *connectapi.Record) (bool, error) {
	origin := record.Original
	o, tp := t.offsets, connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}
	c, isClaimed := o.claims[tp]
	if !isClaimed {
		return false, fmt.Errorf("partition %d of topic %s is not assigned to this task", tp.Partition, tp.Topic)
	}
	if c.stored.covers(origin) {
		t.batch.skipped[repeatedMetric]++
		if record.Time.After(c.knownAt) { // it can't have been written before it was made
			t.warnOfReusedOffsets(tp, c.stored.next)
		}
		return false, nil
	}

	// The task may have gone back to the stored offset. If that is one of a deleted topic, it says nothing about this
	// one, of which the database has no record at all.
	committed := o.committed[tp]
	isOfOtherTopic := c.stored.next > 0 && !connectapi.IsSameTopic(origin.History, c.stored.history)
	if isOfOtherTopic && committed > 0 {
		t.warnOfUnwrittenRecords(tp, committed)
	}
	if origin.Offset < committed {
		if isOfOtherTopic {
			return false, nil
		}
		t.batch.recovered++
	}

	o.admitted = append(o.admitted, origin)
	return true, nil
}

func (o *offsets) hasMoved() bool {
	return len(o.admitted) > 0
}

// store writes the offsets after the batch, or those before one of its records if that is not nil.
func (o *offsets) store(ctx context.Context, tx *transaction, before *connectapi.Record) error {
	clear(o.pending)
	for _, origin := range o.admitted {
		if before != nil && origin == before.Original {
			break
		}
		o.pending[connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}] = position{origin.Offset + 1, origin.History}
	}

	for _, tp := range sortedPartitions(o.pending) {
		c, to := o.claims[tp], o.pending[tp]
		statement := o.sql("UPDATE TABLE SET next_offset = ?, history = ?" + ofPartition +
			" AND epoch = ? AND next_offset = ?")
		result, err := tx.ExecContext(ctx, statement,
			to.next, to.history, o.connector, tp.Topic, tp.Partition, c.epoch, c.stored.next)
		if sqldb.Classify(err) == sqldb.Missing {
			return connectapi.DataError(fmt.Errorf("table %s with the offsets is gone, as after the database was emptied. "+
				"%s: %w", o.table, adviceForLoss(0), err))
		}
		if err != nil {
			return fmt.Errorf("writing table %s: %w", o.table, err)
		}
		if count, err := result.RowsAffected(); err != nil || count == 0 {
			return cmp.Or(err, errOffsetsDiffer)
		}
	}
	return nil
}

// confirm is called when the batch is committed.
func (o *offsets) confirm() {
	for tp, to := range o.pending {
		o.claims[tp] = claim{o.claims[tp].epoch, to, time.Now()}
	}
}

// sortedPartitions returns the keys of a map in the order in which all tasks lock their rows.
func sortedPartitions[V any](m map[connectapi.TopicPartition]V) []connectapi.TopicPartition {
	return slices.SortedFunc(maps.Keys(m), func(a, b connectapi.TopicPartition) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}
