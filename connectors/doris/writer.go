package doris

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

const (
	maxBufferedBytes = 32 << 20 // of all tables
	entryOverhead    = 128      // about what an entry takes in memory beside its row and its key
)

// writer is the table.Writer of both sinks.
type writer struct {
	*settings
	task    *table.Task
	loader  loader
	encoder rowEncoder

	buffers       map[tableName]*buffer
	bufferedBytes int
	lastDeletes   connectapi.Offsets // of delete events, whose tombstones follow
	columns       map[tableName]knownColumns
	row           []byte
	parser        jsonvalue.Parser
}

// buffer has the rows of a table that wait.
type buffer struct {
	name tableName
	hold *table.Hold
	due  time.Time

	entries   []entry
	data      []byte
	size      int
	anyRecord connectapi.Record // an empty copy of one, through which others are failed

	members    map[string]bool    // the names in its rows, each with whether it has bytes
	lastSchema *connectapi.Schema // whose fields were added to members last

	loads []load // that remain; nil until the first attempt (I1)
}

type entry struct {
	origin     connectapi.Origin
	key        string // of a change event
	start, end int    // in the buffer's data
	isDelete   bool
	isRevoked  bool
}

// load is a range of the entries of a buffer.
type load struct {
	from, to int
	label    string
}

func open(ctx context.Context, host connectapi.SinkContext, s *settings) (connectapi.SinkTask, error) {
	options := table.Options{
		ReaderOptions:  table.ReaderOptions{Raw: !s.readsEvents, Placeholder: table.DefaultPlaceholder},
		IsolatesTables: true,
	}
	return table.Open(ctx, host, options, func(task *table.Task) (table.Writer, error) {
		return &writer{
			settings:    s,
			task:        task,
			loader:      loader{settings: s, transport: httpclient.NewTransport(s.tls, 10*time.Second)},
			encoder:     rowEncoder{settings: s, reader: task.Reader, members: map[*connectapi.Schema][]member{}},
			buffers:     map[tableName]*buffer{},
			lastDeletes: connectapi.Offsets{},
			columns:     map[tableName]knownColumns{},
		}, nil
	})
}

// Write adds the row of a change to the buffer of its table.
func (w *writer) Write(ctx context.Context, c *table.Change) error {
	name, err := w.tableOf(c.Record.Topic)
	if err != nil {
		return table.Reject(err)
	}
	if isWanted, err := w.admit(name, c); !isWanted {
		return err
	}
	if w.row, err = w.encoder.append(w.row[:0], c); err != nil {
		if unfit, isUnfit := errors.AsType[*table.UnfitError](err); isUnfit {
			unfit.Table = name.String()
		}
		return err
	}

	switch b := w.buffers[name]; {
	case w.bufferedBytes >= maxBufferedBytes:
		err = w.Flush(ctx, true)
	case b != nil && (b.loads != nil || int64(len(b.entries)) >= w.maxRows || int64(len(b.data)+len(w.row)) > w.maxBytes):
		err = w.flush(ctx, b)
	}
	if err == nil && !w.task.IsStoppedAt(c.Record.Original) {
		w.add(name, c)
	}
	return err
}

// admit reports whether a change has a row for a load.
func (w *writer) admit(name tableName, c *table.Change) (bool, error) {
	isTombstone := c.Form == table.Tombstone
	switch {
	case isTombstone && !w.appliesDeletes && w.failsTombstones:
		return false, table.Reject(errors.New("the record is a tombstone, and behavior.on.null.values is fail"))
	case isTombstone && (!w.readsEvents || c.Key.IsNull()), c.Op == table.None:
		return false, nil
	case c.Op == table.Truncate:
		w.reportKeptRows(name, c, "A load can't truncate it. Truncate it yourself, and resync it")
		return false, nil
	case c.Op == table.Delete && !w.appliesDeletes:
		w.reportKeptRows(name, c, "Set enable.delete=true to delete them")
		return false, nil
	}

	// The event has the whole row, which a table needs whose columns are NOT NULL.
	event, hasEvent := w.lastDeletes[c.Partition()]
	return !isTombstone || !hasEvent || event != c.Record.Original.Offset-1, nil
}

func (w *writer) reportKeptRows(name tableName, c *table.Change, advice string) {
	w.task.Status.Set(connectapi.Condition{
		Code:     table.CodeDeletesLost,
		Subject:  connectapi.Subject{Topic: c.Record.Original.Topic, Table: name.String()},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("table %s keeps rows that the source has deleted. %s", name, advice),
	})
}

func (w *writer) add(name tableName, c *table.Change) {
	b := w.buffers[name]
	if b == nil {
		b = &buffer{name: name, hold: w.task.NewHold(name.String()), due: time.Now().Add(w.linger), anyRecord: *c.Record}
		b.anyRecord.Key, b.anyRecord.Value, b.anyRecord.Headers = connectapi.Value{}, connectapi.Value{}, connectapi.Headers{}
		w.buffers[name], b.members = b, map[string]bool{}
		w.task.FlushAt(b.due)
	}

	e := entry{origin: c.Record.Original, start: len(b.data), end: len(b.data) + len(w.row), isDelete: c.Op == table.Delete}
	if c.Form != table.Plain && !c.Key.IsNull() {
		e.key = e.origin.Topic + "\x00" + string(c.Record.Key.Encoded())
	}
	if e.isDelete && c.Form != table.Tombstone {
		w.lastDeletes[c.Partition()] = e.origin.Offset
	}

	b.noteMembers(rowOf(c).Schema(), w.row, &w.parser)

	size := len(w.row) + len(e.key) + entryOverhead
	b.entries, b.data, b.size = append(b.entries, e), append(b.data, w.row...), b.size+size
	b.hold.Add(e.origin)
	w.bufferedBytes += size
}

// Flush loads the buffers that are due, or all.
func (w *writer) Flush(ctx context.Context, all bool) error {
	defer func() {
		w.task.Meter.SetByTable("commit_lag_seconds", w.task.Lags())
		w.task.Meter.Set("buffered", float64(w.bufferedBytes))
	}()

	for _, b := range w.buffers {
		if !all && time.Now().Before(b.due) {
			w.task.FlushAt(b.due)
		} else if err := w.flush(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) flush(ctx context.Context, b *buffer) error {
	const slowAfter = 10 * time.Second
	defer w.task.Meter.IfSlow(slowAfter, func() string { return w.product + " to load table " + b.name.String() })()

	if err := w.loadAll(ctx, b); err != nil {
		if err := w.task.Abandon(b.hold, &table.Error{Table: b.name.String(), Err: err}); err != nil {
			return err
		}
	}

	b.hold.Release()
	w.bufferedBytes -= b.size
	delete(w.buffers, b.name)
	return nil
}

// loadAll sends what remains of a buffer. If the server rejects a load, its halves follow, until the row at fault is alone.
func (w *writer) loadAll(ctx context.Context, b *buffer) error {
	newLoad := func(from, to int) load { return load{from, to, w.labelPrefix + "_" + rand.Text()} } // I2
	if b.loads == nil {
		b.loads = []load{newLoad(0, len(b.entries))}
	}

	for len(b.loads) > 0 {
		l := b.loads[0]
		switch err := w.send(ctx, b, l); {
		case err == nil:
		case !table.IsRejection(err):
			return err
		case l.to == l.from+1:
			record, origin := b.anyRecord, b.entries[l.from].origin
			record.Original, record.Topic, record.Partition, record.Offset = origin, origin.Topic, origin.Partition, origin.Offset
			w.task.Fail(&record, &table.Error{Table: b.name.String(), Err: err})
		default:
			middle := (l.from + l.to) / 2
			b.loads = slices.Insert(b.loads, 1, newLoad(l.from, middle), newLoad(middle, l.to))
		}
		b.loads = b.loads[1:]
	}
	return nil
}

// send sends the entries of a load, but only the last of each key (I3).
func (w *writer) send(ctx context.Context, b *buffer, l load) error {
	entries := slices.DeleteFunc(slices.Clone(b.entries[l.from:l.to]), func(e entry) bool {
		return e.isRevoked || w.task.IsStoppedAt(e.origin)
	})
	if len(entries) == 0 {
		return nil
	}
	spellings, err := w.spellingsFor(ctx, b)
	if err != nil {
		return err
	}

	last := map[string]int{}
	for i, e := range entries {
		last[e.key] = i
	}

	var rows, deletes int64
	body := make([]byte, 0, entries[len(entries)-1].end-entries[0].start+len(entries)+len(w.begin))
	for i, e := range entries {
		if e.key != "" && last[e.key] != i {
			continue
		}
		separator := w.between
		if rows++; rows == 1 {
			separator = w.begin
		}
		if body = appendRespelled(append(body, separator...), b.data[e.start:e.end], spellings, &w.parser); e.isDelete {
			deletes++
		}
	}

	filtered, err := w.loader.load(ctx, b.name, l.label, append(body, w.end...))
	if err != nil {
		return err
	}
	w.task.Meter.Add(b.name.String(), "rows", rows-deletes)
	w.task.Meter.Add(b.name.String(), "deletes", deletes)
	if filtered > 0 {
		w.task.Status.Add(connectapi.Condition{
			Code:     table.CodeRecordsDropped,
			Subject:  connectapi.Subject{Table: b.name.String()},
			Severity: connectapi.SeverityDataLoss,
			Message:  fmt.Sprintf("%s has left out bad rows of table %s, as sink.properties.max_filter_ratio allows", w.product, b.name),
			Count:    filtered,
		})
	}
	return nil
}

// Assigned lets partitions begin at their committed offsets.
func (w *writer) Assigned(context.Context, connectapi.Offsets) (connectapi.Offsets, error) {
	return nil, nil
}

// Revoked drops the rows of partitions, since another task may already write later ones.
func (w *writer) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		delete(w.lastDeletes, tp)
	}
	for _, b := range w.buffers {
		for i, e := range b.entries {
			b.entries[i].isRevoked = e.isRevoked || slices.Contains(partitions, e.origin.TopicPartition())
		}
	}
	return nil
}

// Close closes the connections. The rows that wait were not reported as durable.
func (w *writer) Close(context.Context) error {
	w.loader.transport.CloseIdleConnections()
	return nil
}
