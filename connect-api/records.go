package connectapi

import (
	"bytes"
	"iter"
	"strconv"
	"strings"
	"time"
)

// Record is a record that a sink writes, or a source has read from a topic.
//
// The key, the value and the headers refer to the memory of the batch, which is reused (I5). [Records.All]
// also reuses the Record itself. To keep a single record, use [Record.Clone]. To keep all records of a batch, call
// [Records.Retain], and copy each Record struct.
type Record struct {
	Topic     string // may have been changed by a transform, see Original
	Partition int32
	Offset    int64
	Time      time.Time // the zero time if the record has none
	Key       Value
	Value     Value
	Headers   Headers
	Original  Origin

	onFail func(*Record, error)
}

// Origin is where a record was consumed from, whatever transforms have changed.
//
// An offset identifies a record only within one history of its topic. When a topic is deleted and created
// again, or restored from a backup, a new history begins, in which the same offsets belong to other records.
// A sink that uses offsets to recognize records that it has already written must compare the histories, too.
type Origin struct {
	Topic     string
	Partition int32
	Offset    int64
	History   string // empty if the cluster has no topic ids (Kafka before 3.1)
}

// TopicPartition returns the partition that the record was consumed from.
func (o Origin) TopicPartition() TopicPartition {
	return TopicPartition{Topic: o.Topic, Partition: o.Partition}
}

// IsSameTopic reports whether two values of [Origin.History] belong to one topic, which may have been restored from a backup
// in between. It returns false if the topic was deleted and created again.
func IsSameTopic(history, other string) bool {
	id, _, _ := strings.Cut(history, "/")
	otherID, _, _ := strings.Cut(other, "/")
	return id == otherID
}

// IsEarlierHistory reports whether two values of [Origin.History] belong to one topic, which was restored between the first and
// the second. In a partition, the records of the first come before those of the second.
func IsEarlierHistory(history, other string) bool {
	restoredAt := func(history string) int64 {
		_, epoch, _ := strings.Cut(history, "/")
		n, _ := strconv.ParseInt(epoch, 10, 64) // 0 if it was never restored
		return n
	}
	return IsSameTopic(history, other) && restoredAt(history) < restoredAt(other)
}

// Fail reports that this record can't be written, while the others can. The error policy in the connector's
// configuration decides what happens with it. Fail must be called before Write returns. A [Committer] may also call
// it later, until a Commit returns that includes the record.
//
// If the policy is to end the task, no records follow this one. A [Committer] is asked to commit all that it has, and
// the offsets before the failed record are committed. See also [EndsAtFailure].
//
// The task may fail or be killed before the record is dealt with, and the record then comes again. So a sink that stores
// offsets with its data calls AwaitFailures of its [SinkContext] before it stores one beyond that record.
func (r *Record) Fail(err error) {
	if r.onFail != nil {
		r.onFail(r, err)
	}
}

// FailurePolicy is a [SinkContext] that knows what the worker does with failed records.
type FailurePolicy interface {
	// EndsAtFailure reports whether the first failed record ends the task.
	EndsAtFailure() bool
}

// EndsAtFailure reports whether the worker is known to end a task at its first failed record. A sink that finds such a record
// late, as in a transaction, then writes only the records before it, fails it, and does not call AwaitFailures.
func EndsAtFailure(t SinkContext) bool {
	policy, isKnown := t.(FailurePolicy)
	return isKnown && policy.EndsAtFailure()
}

// Withholder is a [SinkContext] that lets a task give up on one partition, and go on with the others.
type Withholder interface {
	// Withhold keeps the committed offset of a record's partition from passing that record, whatever the task reports as durable.
	// That lasts until the partition is assigned again. It has no effect unless [EndsAtFailure] reports true.
	Withhold(origin Origin)
}

// Clone returns a copy that has its own memory.
func (r *Record) Clone() *Record {
	clone := *r
	clone.Key, clone.Value = r.Key.Clone(), r.Value.Clone()
	clone.Headers.encoded = append([]byte{}, r.Headers.encoded...)
	return &clone
}

// Records is a batch of records for a sink.
type Records struct {
	rows      []byte // encoded
	count     int
	baseTime  int64
	directory *Directory
	record    Record // the one that All yields again and again
	err       error
	isLast    func(Origin) bool // see EndAfter; may be nil

	isShared   bool // rows are in shared memory, which is not garbage collected
	isStarted  bool // All was called
	isCopied   bool // rows are a copy, made by Retain
	isRetained bool // see Retained
}

// NewRecords returns a batch with the given encoded rows, see [NewRows]. onFail is called by [Record.Fail].
// Connectors need it only in their tests.
func NewRecords(rows []byte, count int, baseTime int64, directory *Directory, onFail func(*Record, error)) *Records {
	r := &Records{}
	r.Reset(rows, count, baseTime, directory, onFail)
	return r
}

// Reset makes r a new batch, like NewRecords.
func (r *Records) Reset(rows []byte, count int, baseTime int64, directory *Directory, onFail func(*Record, error)) {
	*r = Records{
		rows:      rows,
		count:     count,
		baseTime:  baseTime,
		directory: directory,
		record:    Record{onFail: onFail},
	}
}

// Len returns the number of records.
func (r *Records) Len() int {
	return r.count
}

// Size returns the size of the records in bytes.
func (r *Records) Size() int {
	return len(r.rows)
}

// All returns the records in their order. The *Record is the same each time. They end early after a record whose failure
// ends the task, see [Record.Fail].
func (r *Records) All() iter.Seq[*Record] {
	return func(yield func(*Record) bool) {
		r.isStarted = true
		rows := NewRows(r.rows, r.baseTime, r.directory)
		var row RawRow
		for rows.Next(&row) {
			row.Fill(&r.record)
			origin := r.record.Original
			if !yield(&r.record) || r.isLast != nil && r.isLast(origin) {
				return
			}
		}
		r.err = rows.Err()
	}
}

// Retain keeps the memory of all records valid for as long as something refers to it, and not only until
// Write returns. Call it before All: then it can copy rows that are in shared memory. Later it can't, and the
// worker and the plugin have less shared memory from then on.
func (r *Records) Retain() {
	switch {
	case r.isCopied:
	case r.isShared && !r.isStarted:
		r.rows, r.isCopied = bytes.Clone(r.rows), true
	default:
		r.isRetained = true
	}
}

// The methods below are used by package serve, and not by connectors.

// SetShared marks the rows as being in shared memory. It is called after Reset.
func (r *Records) SetShared() {
	r.isShared = true
}

// EndAfter makes All end after a record for which isLast is true when the task has seen it. It is called after Reset.
func (r *Records) EndAfter(isLast func(Origin) bool) {
	r.isLast = isLast
}

// Retained reports whether the memory of the rows must not be used again.
func (r *Records) Retained() bool {
	return r.isRetained
}

// Err returns what was wrong with the rows, if All has found something. The task does not have to check it.
func (r *Records) Err() error {
	return r.err
}

// Fill sets a record to the content of the row.
func (r *RawRow) Fill(record *Record) {
	route := r.Route
	record.Topic, record.Partition, record.Offset, record.Time = route.Topic, route.Partition, r.Offset, r.Time()
	record.Key, record.Value, record.Headers = r.Key, r.Value, r.Headers
	record.Original = Origin{Topic: route.Topic, Partition: route.Partition, Offset: r.Offset, History: route.History}
	if route.ReadFrom != "" {
		record.Original.Topic = route.ReadFrom
	}
}
