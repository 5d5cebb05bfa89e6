package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// ErrChanged means that the table of offsets does not have what the task expects.
var ErrChanged = errors.New("the stored offsets have changed")

// position says how far a partition is written.
type position struct {
	next    int64  // the offset after the last record
	history string // of that record
	latest  int64  // the highest timestamp of the records so far, in Unix ms
}

// The column history has the history, and after this separator the latest timestamp. So a table needs no further column.
const latestSeparator = "@"

func (p position) historyColumn() string {
	if p.latest <= 0 {
		return p.history
	}
	return p.history + latestSeparator + strconv.FormatInt(p.latest, 10)
}

func (p *position) readHistoryColumn(text string) {
	history, latest, _ := strings.Cut(text, latestSeparator)
	p.history = history

	var err error
	if p.latest, err = strconv.ParseInt(latest, 10, 64); err != nil && p.next > 0 {
		p.latest = time.Now().UnixMilli() // the row does not say, but its records were made before now
	}
}

// admission is a record of the current batch.
type admission struct {
	connectapi.Origin
	millis int64
}

// covers reports whether a record is before the position. One of a topic that was created again is not.
func (p position) covers(origin connectapi.Origin) bool {
	isOfTopic := origin.History == p.history || connectapi.IsEarlierHistory(origin.History, p.history)
	return isOfTopic && origin.Offset < p.next
}

// claim is a task's right to write a partition.
type claim struct {
	epoch  int64
	stored position
}

// Options configure a [Store].
type Options struct {
	DB        *sqldb.DB
	Table     sqldb.TableName
	Connector string

	Status   *connectapi.Status
	Log      *slog.Logger
	Transact func(context.Context, func(*batches.Transaction) error) error
}

// Store keeps the table of exactly_once, which has a row for each partition of a connector. A task that gets a
// partition raises its epoch, which fences the task that had it before. Without exactly_once it has no claims, and
// does nothing.
type Store struct {
	Options

	claims    map[connectapi.TopicPartition]claim
	committed connectapi.Offsets // in Kafka, when the partitions were assigned
	admitted  []admission
	pending   map[connectapi.TopicPartition]position // what store has written last

	isTentative bool // the last record that was admitted is not in the batch yet

	// These count records of the current batch.
	Repeated  int64 // those that were left out
	Recovered int64 // those below the committed offsets that the database lacks
}

// NewStore returns a store without partitions. It does not connect.
func NewStore(options Options) *Store {
	return &Store{
		Options:   options,
		claims:    map[connectapi.TopicPartition]claim{},
		committed: connectapi.Offsets{},
		pending:   map[connectapi.TopicPartition]position{},
	}
}

// Assign notes the committed offsets of partitions that the task has got.
func (o *Store) Assign(committed connectapi.Offsets) {
	maps.Copy(o.committed, committed)
}

// Revoke forgets partitions.
func (o *Store) Revoke(partitions []connectapi.TopicPartition) {
	for _, tp := range partitions {
		delete(o.claims, tp)
		delete(o.committed, tp)
	}
}

// WasRead reports whether the connector is known to have read records of a partition.
func (o *Store) WasRead(tp connectapi.TopicPartition) bool {
	return o.committed[tp] > 0 || o.claims[tp].stored.next > 0
}

// Claim makes the task the only one that can write some partitions. It returns those that begin at their stored
// offset, since that is below the committed one and the database may have lost records. None begins after its committed offset:
// only a record tells whether the stored one belongs to the topic as it is now.
func (o *Store) Claim(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	if err := o.createTable(ctx); err != nil {
		return nil, err
	}

	claims := map[connectapi.TopicPartition]claim{}
	err := o.Transact(ctx, func(tx *batches.Transaction) (err error) {
		for _, tp := range sortedPartitions(committed) {
			if claims[tp], err = o.lock(ctx, tx, tp, 1); err != nil {
				return fmt.Errorf("reading table %s: %w", o.Table, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	maps.Copy(o.claims, claims)

	// Without a stored offset, the connector may have worked without exactly_once so far.
	starts := connectapi.Offsets{}
	for tp, offset := range committed {
		if stored := claims[tp].stored.next; 0 < stored && stored < offset {
			starts[tp] = stored
			o.Log.Info("a partition begins at the offset in the table of offsets, which is below the committed one; to "+
				"skip records, delete its row there", "table", o.Table.String(),
				"topic", tp.Topic, "partition", tp.Partition, "stored", stored, "committed", offset)
		}
	}
	return starts, nil
}

// Reload is called after ErrChanged. The cause is a commit whose answer was lost, a successor, or a
// database that has lost transactions.
func (o *Store) Reload(ctx context.Context) error {
	return o.Transact(ctx, func(tx *batches.Transaction) error {
		for _, tp := range sortedPartitions(o.claims) {
			known := o.claims[tp]
			now, err := o.lock(ctx, tx, tp, 0)
			isComparable := now.stored.history == known.stored.history || now.stored.next == 0
			isOwnCommit := now.stored.history == o.pending[tp].history
			switch {
			case err != nil:
				return fmt.Errorf("reading table %s: %w", o.Table, err)
			case now.epoch > known.epoch:
				return &FencedError{tp, o.Table}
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

// BeginBatch forgets the records that were admitted.
func (o *Store) BeginBatch() {
	o.admitted, o.isTentative, o.Repeated, o.Recovered = o.admitted[:0], false, 0, 0
}

// Admit reports whether a record has yet to be written. If so, the offset after it is stored with the batch.
func (o *Store) Admit(record *connectapi.Record) (bool, error) {
	origin := record.Original
	o.isTentative = false
	tp := origin.TopicPartition()
	c, isClaimed := o.claims[tp]
	if !isClaimed {
		return false, fmt.Errorf("partition %d of topic %s is not assigned to this task", tp.Partition, tp.Topic)
	}
	if c.stored.covers(origin) {
		if record.Time.UnixMilli() > c.stored.latest {
			return false, o.reusedOffsetError(origin, c.stored.next)
		}
		o.Repeated++
		return false, nil
	}

	// The task may have gone back to the stored offset. If that is one of a deleted topic, it says nothing about this
	// one, of which the database has no record at all.
	committed := o.committed[tp]
	isOfOtherTopic := c.stored.next > 0 && !connectapi.IsSameTopic(origin.History, c.stored.history)
	if isOfOtherTopic && committed > 0 {
		o.warnOfUnwrittenRecords(tp, committed)
	}
	if origin.Offset < committed {
		if isOfOtherTopic {
			return false, nil
		}
		o.Recovered++
	}

	o.admitted, o.isTentative = append(o.admitted, admission{origin, record.Time.UnixMilli()}), true
	return true, nil
}

// Keep says that the record which was admitted last is in the batch.
func (o *Store) Keep() {
	o.isTentative = false
}

// Withdraw keeps the stored offset from passing the record that was admitted last, unless keep was called for it.
func (o *Store) Withdraw() {
	if o.isTentative {
		o.admitted, o.isTentative = o.admitted[:len(o.admitted)-1], false
	}
}

// HasMoved reports whether the batch has records.
func (o *Store) HasMoved() bool {
	return len(o.admitted) > 0
}

// Write writes the offsets after the batch, or those before one of its records if that is not nil.
func (o *Store) Write(ctx context.Context, tx *batches.Transaction, before *connectapi.Record) error {
	clear(o.pending)
	for _, a := range o.admitted {
		if before != nil && a.Origin == before.Original {
			break
		}

		tp := a.TopicPartition()
		last, isPending := o.pending[tp]
		if !isPending {
			last = o.claims[tp].stored
		}
		o.pending[tp] = position{a.Offset + 1, a.History, max(last.latest, a.millis)}
	}

	for _, tp := range sortedPartitions(o.pending) {
		c, to := o.claims[tp], o.pending[tp]
		statement := o.SQL("UPDATE TABLE SET next_offset = ?, history = ?" + OfPartition +
			" AND epoch = ? AND next_offset = ?")
		result, err := tx.ExecContext(ctx, statement,
			to.next, to.historyColumn(), o.Connector, tp.Topic, tp.Partition, c.epoch, c.stored.next)
		if sqldb.Classify(err) == sqldb.Missing {
			return connectapi.DataError(fmt.Errorf("table %s with the offsets is gone, as after the database was emptied. "+
				"%s: %w", o.Table, adviceForLoss(0), err))
		}
		if err != nil {
			return fmt.Errorf("writing table %s: %w", o.Table, err)
		}
		if count, err := result.RowsAffected(); err != nil || count == 0 {
			return cmp.Or(err, ErrChanged)
		}
	}
	return nil
}

// Confirm is called when the batch is committed.
func (o *Store) Confirm() {
	for tp, to := range o.pending {
		o.claims[tp] = claim{o.claims[tp].epoch, to}
	}
}
