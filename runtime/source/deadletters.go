package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

// Headers of a source's dead letters, after [deadletter.HeaderPrefix].
const (
	timestampHeader = "timestamp" // of the row; the letter itself has the time of the failure
	formatHeader    = "format"    // jsonFormat or rawFormat
)

const (
	jsonFormat = "json" // key, value and headers are JSON with schemas
	rawFormat  = "raw"  // some of them can't be written as JSON, and have the bytes that the plugin sent
)

// rowError is the failure of one row in some stage.
type rowError struct {
	stage policy.Stage
	err   error
}

func (e *rowError) Error() string { return e.err.Error() }
func (e *rowError) Unwrap() error { return e.err }

// handleFailed lets the error policy decide about a row that failed. If the row is skipped and the connector has a dead
// letter queue, it returns the dead letter. That is produced like any other record, so no source offset passes it before
// it is durable, and it is part of the transaction of an exactly-once task.
func (t *Task) handleFailed(work context.Context, row *connectapi.RawRow, place rowPlace, cause error) (*kgo.Record, error) {
	failed, ok := errors.AsType[*rowError](cause)
	if !ok || !policy.IsRecordAtFault(failed.err) {
		return nil, cause
	}

	failed.err = place.addTo(failed.err)
	origin := connectapi.Origin{Topic: row.Route.Topic, Partition: row.Route.Partition, Offset: -1}
	err := t.cfg.ErrorPolicy.Handle(failed.stage, origin, failed.err, t.loggedContent(row)...)
	if err != nil || t.cfg.DeadLetterTopic == "" {
		return nil, err
	}

	if origin.Topic == t.cfg.DeadLetterTopic {
		return nil, fmt.Errorf("a record failed (%w), and %s is its own topic: name another one", failed.err, policy.DeadLetterTopicKey)
	}

	letter, err := t.newDeadLetter(work, row, deadletter.Failure{
		Origin:    origin,
		Connector: t.cfg.Connector,
		Task:      t.cfg.Task,
		Stage:     failed.stage,
		Message:   t.cfg.ErrorPolicy.Describe(failed.err),
	})
	if err == nil {
		err = t.ensureTopicAndCheck(work, letter, time.Now())
	}
	if err != nil {
		return nil, fmt.Errorf("a record of topic %s failed (%w), and the dead letter queue does not take it: %w",
			origin.Topic, failed.err, err)
	}
	return letter, nil
}

// failedRow is what a task remembers of its last dead letter.
type failedRow struct {
	millis   int64
	sequence []byte // nil: no row has failed
}

// markOrder lets a replay tell that a record came after the task's dead letters so far, and before all later ones. That goes
// by timestamps, and by a header where they are equal.
func (t *Task) markOrder(record *kgo.Record) {
	if record.Timestamp.IsZero() {
		record.Timestamp = time.Now() // the producer may do this later
	}
	if last := t.lastFailure; last.sequence != nil && record.Key != nil && record.Timestamp.UnixMilli() == last.millis {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: deadletter.FollowsHeader, Value: last.sequence})
	}
}

// maxLoggedHeaderBytes is the size from which no more headers are turned into text. The log only shows their
// beginning.
const maxLoggedHeaderBytes = 64 << 10

// loggedContent returns the attributes that show a row in the log, if the user has asked for them.
func (t *Task) loggedContent(row *connectapi.RawRow) []any {
	if !t.cfg.ErrorPolicy.LogsContent() {
		return nil
	}
	asText := func(value connectapi.Value) []byte {
		text, _ := value.AppendText([]byte{}) // what could be read is better than nothing
		return text
	}

	record := &kgo.Record{Key: asText(row.Key), Value: asText(row.Value)}
	if row.Millis != connectapi.NoTime {
		record.Timestamp = time.UnixMilli(row.Millis)
	}
	headerBytes := 0
	for header := range row.Headers.All() {
		text, err := header.Value.AppendText([]byte{})
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: header.Name, Value: text})
		if headerBytes += len(header.Name) + len(text); err != nil || headerBytes > maxLoggedHeaderBytes {
			break
		}
	}
	return t.cfg.ErrorPolicy.Content(record)
}

// newDeadLetter returns the dead letter for a row. It returns an error if its headers are too long, or if ctx ends.
func (t *Task) newDeadLetter(
	ctx context.Context, row *connectapi.RawRow, failure deadletter.Failure,
) (*kgo.Record, error) {
	now := time.Now()
	t.lastFailure = failedRow{millis: row.Millis, sequence: strconv.AppendInt(nil, now.UnixNano(), 10)}
	if row.Millis == connectapi.NoTime {
		t.lastFailure.millis = now.UnixMilli()
	}

	letter := &kgo.Record{Topic: t.cfg.DeadLetterTopic, Partition: kafka.ByKey, Timestamp: now}
	format := jsonFormat
	encode := func(value connectapi.Value) []byte {
		encoded, err := t.letterConverter.Encode(ctx, letter, value)
		if err != nil {
			format, encoded = rawFormat, value.Encoded()
		}
		return bytes.Clone(encoded)
	}

	letter.Key, letter.Value = encode(row.Key), encode(row.Value)
	headerBytes := 0
	for header := range row.Headers.All() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}

		encoded := encode(header.Value)
		if headerBytes += len(encoded); headerBytes > transform.MaxHeaderBytes {
			return nil, transform.ErrHeadersTooLong
		}
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: header.Name, Value: encoded})
	}

	letter.Headers = append(letter.Headers, failure.Headers()...)
	letter.Headers = append(letter.Headers,
		kgo.RecordHeader{Key: deadletter.HeaderPrefix + timestampHeader, Value: strconv.AppendInt(nil, row.Millis, 10)},
		kgo.RecordHeader{Key: deadletter.HeaderPrefix + deadletter.SequenceHeader, Value: t.lastFailure.sequence},
		kgo.RecordHeader{Key: deadletter.HeaderPrefix + formatHeader, Value: []byte(format)})
	return letter, nil
}

// newLetterConverter returns a converter that loses nothing of a value or its schema.
func newLetterConverter(account *budget.Account) (convert.Converter, error) {
	options := convert.Options{Kind: convert.Value, Account: account}
	return convert.New("JsonConverter", options, map[string]string{"replace.null.with.default": "false"})
}

// Restore returns the record for the row in a dead letter, or nil if a transform drops it.
func (p *Pipeline) Restore(ctx context.Context, letter *kgo.Record) (_ *kgo.Record, err error) {
	defer policy.RecoverPanic(&err)

	row, err := decodeLetter(ctx, letter)
	if err != nil {
		return nil, fmt.Errorf("reading the dead letter: %w", err)
	}

	record := &kgo.Record{}
	if isKept, err := p.apply(ctx, row, record, &recordMemory{}); !isKept {
		return nil, err
	}
	return record, nil
}

func decodeLetter(ctx context.Context, letter *kgo.Record) (*transform.Record, error) {
	if deadletter.Header(letter, formatHeader) != jsonFormat {
		return nil, errors.New("it does not hold a source's row as JSON")
	}
	converter, err := newLetterConverter(nil)
	if err != nil {
		return nil, err
	}
	decode := func(data []byte) connectapi.Value {
		value, decodeErr := converter.Decode(ctx, letter, data)
		err = cmp.Or(err, decodeErr)
		return connectapi.NewValue(value.Schema(), bytes.Clone(value.Encoded()))
	}

	origin := deadletter.FailureOf(letter).Origin
	row := &transform.Record{Topic: origin.Topic, Partition: origin.Partition}
	row.Millis, err = strconv.ParseInt(deadletter.Header(letter, timestampHeader), 10, 64)
	row.Key, row.Value = decode(letter.Key), decode(letter.Value)
	if err != nil {
		return nil, err
	}

	totals := transform.NewTotals(row) // whoever can write to the queue can make up dead letters
	for _, header := range deadletter.OwnHeaders(letter) {
		value := decode(header.Value)
		if err := cmp.Or(err, ctx.Err(), totals.AddHeader(value)); err != nil {
			return nil, err
		}
		row.AddHeader(header.Key, value)
	}
	return row, nil
}
