package cdc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// These are the types of signals.
const (
	executeSnapshot = "execute-snapshot"
	stopSnapshot    = "stop-snapshot"
	pauseSnapshot   = "pause-snapshot"
	resumeSnapshot  = "resume-snapshot"
	logMessage      = "log"
)

// signal is a user's request to a running connector.
type signal struct {
	ID      string     `json:"id"`
	Type    string     `json:"type"`
	Data    signalData `json:"data"`
	Channel string     `json:"channel"` // rest, if the worker has put the signal into the topic
}

// signalData contains the arguments of a signal.
type signalData struct {
	Type         string   `json:"type"`             // of a snapshot: incremental, which is the default, blocking or replace
	Tables       []string `json:"data-collections"` // patterns
	Condition    string   `json:"additional-condition"`
	SurrogateKey string   `json:"surrogate-key"`
	Message      string   `json:"message"`

	Conditions []struct {
		Table  string `json:"data-collection"`
		Filter string `json:"filter"`
	} `json:"additional-conditions"`

	Signal streamformat.Signal `json:"-"`
}

// isBlocking reports whether the signal asks for a snapshot during which the log is not read.
func (s *signal) isBlocking() bool {
	return strings.EqualFold(s.Data.Type, "blocking") || s.replaces()
}

// replaces reports whether the signal asks for a blocking snapshot in which each table begins with a truncation.
func (s *signal) replaces() bool {
	return strings.EqualFold(s.Data.Type, "replace")
}

// jobs returns a job for each of the tables that the signal names. For namespace, see NewSettings.
func (s *signal) jobs(tables []sourcedb.TableID, namespace string) (Jobs, error) {
	if s.Data.Type != "" && !s.isBlocking() && !strings.EqualFold(s.Data.Type, "incremental") {
		return nil, fmt.Errorf("the type of a snapshot must be incremental, blocking or replace, not %q", s.Data.Type)
	}
	if s.replaces() && (s.Data.Condition != "" || len(s.Data.Conditions) > 0) {
		return nil, errors.New("a snapshot of the type replace removes all rows of its tables, so it can't have a condition")
	}

	if strings.TrimSpace(strings.Join(s.Data.Tables, "")) == "" {
		return nil, fmt.Errorf(`it names no table; its data needs "data-collections": ["%s.table"]`, namespace)
	}

	deadline := time.Now().Add(javaregexp.MatchTimeout)
	named, err := s.namedTables(tables, namespace, deadline)
	if err != nil {
		return nil, err
	}

	filters := map[sourcedb.TableID]string{}
	for _, condition := range s.Data.Conditions {
		matched, err := matchTables([]string{condition.Table}, named, deadline)
		if err != nil {
			return nil, err
		}
		if len(matched) == 0 {
			return nil, fmt.Errorf("the condition for %q matches no table of data-collections", condition.Table)
		}
		for _, table := range matched {
			filters[table] = cmp.Or(filters[table], condition.Filter)
		}
	}

	id := cmp.Or(s.ID, uuid.New().String())
	var jobs Jobs
	for _, table := range named {
		jobs = append(jobs, sourcedb.Job{
			Table:        table,
			SignalID:     id,
			Condition:    cmp.Or(filters[table], s.Data.Condition),
			SurrogateKey: s.Data.SurrogateKey,
			Replaces:     s.replaces(),
		})
	}
	return jobs, nil
}

// namedTables returns the tables of data-collections. In a signal from REST each name must match one. On Debezium's
// channels it is enough that any does.
func (s *signal) namedTables(tables []sourcedb.TableID, namespace string, deadline time.Time) ([]sourcedb.TableID, error) {
	require := func(names ...string) ([]sourcedb.TableID, error) {
		matched, err := matchTables(names, tables, deadline)
		if err == nil && len(matched) == 0 {
			err = fmt.Errorf("data-collections %q matches no captured table; names are %s.table", names, namespace)
		}
		return matched, err
	}

	named, err := require(s.Data.Tables...)
	if err != nil || s.Channel != "rest" {
		return named, err
	}
	tables = named // the others need not be tried again
	for _, name := range s.Data.Tables {
		if _, err := require(name); err != nil {
			return nil, err
		}
	}
	return named, nil
}

// stop returns the jobs that are left after a signal to stop. A signal that names no tables stops all.
func (s *signal) stop(jobs Jobs) (Jobs, error) {
	if len(s.Data.Tables) == 0 {
		return nil, nil
	}

	var tables []sourcedb.TableID
	for _, job := range jobs {
		tables = append(tables, job.Table)
	}
	stopped, err := matchTables(s.Data.Tables, tables, time.Now().Add(javaregexp.MatchTimeout))
	return slices.DeleteFunc(jobs, func(j sourcedb.Job) bool { return slices.Contains(stopped, j.Table) }), err
}

// matchTables returns the tables that one of the names means. A name is that of a table, perhaps with its parts in
// quotes, or else a pattern.
func matchTables(names []string, tables []sourcedb.TableID, deadline time.Time) ([]sourcedb.TableID, error) {
	var matched []sourcedb.TableID
	isMatched := map[sourcedb.TableID]bool{}

	for _, name := range names {
		plain := withoutQuotes.Replace(name)
		isExact := slices.ContainsFunc(tables, func(t sourcedb.TableID) bool { return t.String() == plain })
		patterns, err := javaregexp.CompileList(name)
		if err != nil && !isExact {
			return nil, err
		}

		for _, table := range tables {
			if time.Now().After(deadline) {
				return nil, fmt.Errorf("its patterns took more than %s; make them simpler", javaregexp.MatchTimeout)
			}

			matches := table.String() == plain
			if !isExact {
				if matches, err = patterns.Match(table.String()); err != nil {
					return nil, err
				}
			}
			if matches && !isMatched[table] {
				matched, isMatched[table] = append(matched, table), true
			}
		}
	}
	return matched, nil
}

// parseSignal returns the signal whose columns in the signal table have these texts.
func parseSignal(columns []string) (signal, error) {
	if len(columns) < 3 {
		return signal{}, errors.New("the signal table must have three columns: id, type and data")
	}

	s := signal{ID: columns[0], Type: columns[1]}
	if err := json.Unmarshal([]byte(cmp.Or(columns[2], "{}")), &s.Data); err != nil {
		return s, fmt.Errorf("reading its data as JSON: %w", err)
	}
	return s, nil
}

// topicSignal is a signal from the signal topic.
type topicSignal struct {
	signal
	Err error // why the record is not a usable signal

	mark signalMark
}

// signalCursor remembers which records of the signal topic were handled. It is stored in the offset as JSON.
type signalCursor struct {
	// Since is when the connector first started, in Unix ms. Older signals were meant for another one.
	Since int64        `json:"since"`
	Last  []signalMark `json:"last,omitempty"` // of each partition
}

type signalMark struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	Millis    int64 `json:"ms"`
}

// newSignalCursor returns the cursor of a connector that starts for the first time. It includes the last minute,
// because a signal may be sent before the task runs, and because clocks differ.
func newSignalCursor() signalCursor {
	return signalCursor{Since: time.Now().Add(-time.Minute).UnixMilli()}
}

// isNew reports whether a signal is yet to be handled.
func (c *signalCursor) isNew(s *topicSignal) bool {
	last := c.lastIn(s.mark.Partition)
	if last == nil {
		hasNoTime := s.mark.Millis <= 0
		return hasNoTime || s.mark.Millis >= c.Since
	}

	// A later time at an earlier offset means that the topic was deleted and created again.
	return s.mark.Offset > last.Offset || s.mark.Millis > last.Millis
}

// advance notes that a new signal was handled.
func (c *signalCursor) advance(s *topicSignal) {
	if last := c.lastIn(s.mark.Partition); last != nil {
		last.Offset, last.Millis = s.mark.Offset, max(last.Millis, s.mark.Millis)
	} else {
		c.Last = append(c.Last, s.mark)
	}
}

func (c *signalCursor) lastIn(partition int32) *signalMark {
	for i := range c.Last {
		if c.Last[i].Partition == partition {
			return &c.Last[i]
		}
	}
	return nil
}

// followSignals sends the connector's signals from the signal topic to a channel until ctx ends. It begins at the start
// of the topic; a signalCursor tells which signals are new.
func (s *Settings) followSignals(ctx context.Context, host connectapi.SourceContext, signals chan<- topicSignal) {
	topic := cmp.Or(s.SignalTopic, s.Prefix+"-signal")
	delays := backoff.Backoff{First: time.Second, Max: 10 * time.Minute}
	var seen signalCursor

	for ctx.Err() == nil {
		pending, err := s.forwardSignals(ctx, host.ReadTopic(ctx, topic, true), &seen, signals)
		if pending != nil {
			select {
			case signals <- *pending:
			case <-ctx.Done():
			}
		} else if ctx.Err() == nil {
			host.Log().Warn("reading the signal topic failed; it is tried again", "topic", topic, "error", err)
			wait.Sleep(ctx, delays.Next())
		}
	}
}

// forwardSignals sends the signals that were not seen yet to a channel. If one is not taken soon, it stops reading and
// returns that one. All topics of a task share their credit, so records that wait here would hold up other reads, such
// as that of a schema history.
func (s *Settings) forwardSignals(
	ctx context.Context, records iter.Seq2[connectapi.Record, error], seen *signalCursor, signals chan<- topicSignal,
) (pending *topicSignal, err error) {
	for record, err := range records {
		if err != nil {
			return nil, err
		}

		signal := s.signalOfRecord(&record)
		if string(record.Key.Encoded()) != s.Prefix || !seen.isNew(&signal) {
			continue
		}
		seen.advance(&signal)

		select {
		case signals <- signal:
		case <-time.After(time.Second):
			return &signal, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, io.ErrUnexpectedEOF
}

func (s *Settings) signalOfRecord(record *connectapi.Record) topicSignal {
	signal := topicSignal{mark: signalMark{record.Partition, record.Offset, record.Time.UnixMilli()}}

	if err := json.Unmarshal(record.Value.Encoded(), &signal.signal); err != nil {
		signal.Err = fmt.Errorf("reading offset %d of the signal topic as JSON: %w", record.Offset, err)
	} else if signal.Channel != "rest" && signal.Type != streamformat.SignalType && !slices.Contains(s.SignalChannels, "kafka") {
		signal.Err = errors.New("it comes from the signal topic, but signal.enabled.channels does not contain kafka")
	}
	return signal
}
