package redis

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/targetloss"
	"github.com/penstockio/penstock/connectors/internal/truncations"
)

const commandsMetric = "commands"

var sinkMetrics = []connectapi.Metric{{Name: commandsMetric, Counter: true, Help: "Commands that the server has carried out."}}

// writer makes commands of a batch of records, and sends them in pipelines.
type writer struct {
	cfg    SinkConfig
	task   *table.Task
	client goredis.UniversalClient
	loss   *targetloss.Detector

	rows      map[*connectapi.Schema]*row // of this batch
	keyspaces map[string]string           // by topic
	commands  []command
	ahead     ahead
}

// command has the arguments of a command, and the record that it is for.
type command struct {
	arguments []any
	record    connectapi.Record
}

func openWriter(
	ctx context.Context, cfg SinkConfig, host connectapi.SinkContext, client goredis.UniversalClient,
) (connectapi.SinkTask, error) {
	// Each batch leaves more garbage than the whole heap has, so by default a collection would follow each.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}

	options := table.Options{IsTransactional: true}
	options.Placeholder, options.KeepsEnvelopes = table.DefaultPlaceholder, cfg.Type == typeStream
	return table.Open(ctx, host, options, func(task *table.Task) (table.Writer, error) {
		return &writer{
			cfg:       cfg,
			task:      task,
			client:    client,
			loss:      targetloss.New(task.Status),
			rows:      map[*connectapi.Schema]*row{},
			keyspaces: map[string]string{},
		}, nil
	})
}

// counterKey returns the key of the counter for package targetloss.
func (w *writer) counterKey() string { return ownPrefix + "batches:" + w.cfg.Raw["name"] }

// Assigned implements [connectapi.Assigner].
func (w *writer) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	count, err := w.client.Incr(ctx, w.counterKey()).Result()
	if err != nil {
		return nil, fmt.Errorf("incrementing the key %s: %w", w.counterKey(), classify(err))
	}
	w.loss.Assigned(committed, count)
	return nil, nil
}

// Revoked implements [connectapi.Assigner].
func (w *writer) Revoked(context.Context, []connectapi.TopicPartition, bool) error { return nil }

// Close implements [table.Writer].
func (w *writer) Close(context.Context) error { return w.client.Close() }

// BeginBatch implements [table.BatchWriter].
func (w *writer) BeginBatch(context.Context, *connectapi.Records) error {
	clear(w.rows)
	clear(w.keyspaces)
	w.forgetCommands()
	return nil
}

func (w *writer) forgetCommands() {
	clear(w.commands)
	w.commands, w.ahead.count, w.ahead.results, w.ahead.err = w.commands[:0], 0, nil, nil
}

// Write implements [table.Writer].
func (w *writer) Write(ctx context.Context, c *table.Change) error {
	keyspace, isKnown := w.keyspaces[c.Record.Topic]
	if !isKnown {
		keyspace = strings.ReplaceAll(w.cfg.Keyspace, "${topic}", c.Record.Topic)
		w.keyspaces[c.Record.Topic] = keyspace
	}

	if c.Op == table.Truncate && truncations.AreApplied(w.cfg.Raw) {
		return w.truncate(ctx, c, keyspace)
	}

	before := len(w.commands)
	err := w.addChange(c, keyspace)
	if err == nil {
		w.sendAhead(ctx)
		return nil
	}
	w.commands = w.commands[:before]
	if unfit, isUnfit := errors.AsType[*table.UnfitError](err); isUnfit {
		unfit.Table = keyspace
		return unfit
	}
	return table.Reject(err)
}

func (w *writer) add(c *table.Change, arguments ...any) {
	w.commands = append(w.commands, command{arguments, *c.Record})
}

func (w *writer) addChange(c *table.Change, keyspace string) (err error) {
	key := keyspace
	switch {
	case c.Op == table.None, c.Form == table.Tombstone && w.cfg.Type == typeStream:
		return nil
	case c.Op == table.Truncate:
		w.task.Status.Set(connectapi.Condition{
			Code:     table.CodeDeletesLost,
			Subject:  connectapi.Subject{Topic: c.Record.Topic},
			Severity: connectapi.SeverityDataLoss,
			Message:  "a table was truncated, and its keys stay in " + keyspace + ". Delete them and resync it, or use a pipeline",
		})
		return nil
	case w.cfg.Type == typeStream:
		err = w.addEntry(c, key)
	case !w.cfg.hasKeyPerRecord():
		err = w.addMember(c, key)
	default:
		if key != "" {
			key += w.cfg.Separator
		}
		if key, err = w.keyOf(c, key); err == nil {
			err = w.addValue(c, key)
		}
	}

	if seconds := w.ttlOf(c.Record); seconds > 0 && c.Op != table.Delete {
		w.add(c, "EXPIRE", key, seconds)
	}
	return err
}

func (w *writer) ttlOf(record *connectapi.Record) int64 {
	const maxSeconds = 4_000_000_000
	if value, isSet := record.Headers.Get(ttlKey); isSet {
		text, _ := value.AppendText(nil) // like any header that is no number, a malformed one is ignored
		if seconds, err := strconv.ParseInt(string(text), 10, 64); err == nil && seconds > 0 {
			return min(seconds, maxSeconds)
		}
	}
	return w.cfg.TTL
}

// rowOf returns the fields of a struct, or any other value as the only field. It must not be null.
func (w *writer) rowOf(v connectapi.Value) (*row, error) {
	r, hasColumns := w.rows[v.Schema()], table.HasColumns(v.Schema())
	switch {
	case r != nil:
	case hasColumns:
		r = newRow(v.Schema())
		w.rows[v.Schema()] = r
	default:
		r = &row{fields: []field{newField("value", table.TypeOf(v.Schema()))}, values: make([]connectapi.Value, 1)}
		w.rows[v.Schema()] = r
	}

	if hasColumns {
		return r, r.read(v.Encoded())
	}
	r.values[0] = v
	return r, nil
}

func (w *writer) keyOf(c *table.Change, prefix string) (string, error) {
	if c.Key.IsNull() {
		return "", fmt.Errorf("the record has no key, which redis.type=%s needs. Give it one with the transform ValueToKey", w.cfg.Type)
	}
	r, err := w.rowOf(c.Key)
	if err != nil {
		return "", err
	}

	columns := make([]int, 0, 8)
	for i := range r.fields {
		columns = append(columns, i)
	}
	return r.key(prefix, w.cfg.Separator, columns), nil
}

// fieldsOf returns the fields of a change's row, which is a struct or a map.
func (w *writer) fieldsOf(c *table.Change) (*row, error) {
	schema := c.Row.Schema()
	if table.HasColumns(schema) {
		return w.rowOf(c.Row)
	}
	if c.Row.IsNull() || schema.Type() != connectapi.TypeMap {
		return nil, fmt.Errorf("redis.type=%s needs a struct, a map or a JSON object as the value. Use STRING for others", w.cfg.Type)
	}

	r, in, t := &row{}, c.Row.Reader(), table.TypeOf(schema)
	f := newField("", t.Elem)
	for count := in.Block(schema); count > 0 && in.Err() == nil; count = in.Block(schema) {
		for ; count > 0 && in.Err() == nil; count-- {
			name, err := in.Value(t.Key.Schema).AppendText(nil)
			if err != nil {
				return nil, err
			}
			f.name, f.argument = string(name), name
			r.fields, r.values = append(r.fields, f), append(r.values, in.Value(t.Elem.Schema))
		}
	}
	return r, in.Err()
}

func (w *writer) addEntry(c *table.Change, key string) error {
	r, err := w.fieldsOf(c)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(r.values, func(v connectapi.Value) bool { return !v.IsNull() }) {
		return errors.New("all fields of the record are null, and an entry of a stream needs one")
	}

	arguments, err := r.appendPairs(append(make([]any, 0, 3+2*len(r.fields)), "XADD", key, "*"))
	w.add(c, arguments...)
	return err
}

func (w *writer) addMember(c *table.Change, key string) error {
	member, err := w.keyOf(c, "")
	if err != nil {
		return err
	}

	switch isDelete := c.Op == table.Delete; {
	case w.cfg.Type == typeList && isDelete:
		w.add(c, "LREM", key, 0, member)
	case w.cfg.Type == typeList:
		w.add(c, "RPUSH", key, member)
	case w.cfg.Type == typeSet && isDelete:
		w.add(c, "SREM", key, member)
	case w.cfg.Type == typeSet:
		w.add(c, "SADD", key, member)
	case isDelete:
		w.add(c, "ZREM", key, member)
	default:
		text, _ := c.Row.AppendText(nil)
		score, err := strconv.ParseFloat(string(text), 64)
		if err != nil || math.IsNaN(score) {
			return errors.New("redis.type=ZSET needs a number as the value, which is the score")
		}
		w.add(c, "ZADD", key, score, member)
	}
	return nil
}

func (w *writer) addValue(c *table.Change, key string) error {
	switch {
	case c.Op == table.Delete:
		w.add(c, "DEL", key)
		return nil
	case w.cfg.Type == typeHash:
		return w.addHash(c, key)
	}

	text, err := w.textOf(c)
	if w.cfg.Type == typeJSON {
		w.add(c, "JSON.SET", key, "$", text)
	} else {
		w.add(c, "SET", key, text)
	}
	return err
}

// addHash sets and removes the fields that a row has. Unchanged TOAST values stay as they are.
func (w *writer) addHash(c *table.Change, key string) error {
	r, err := w.fieldsOf(c)
	if err != nil {
		return err
	}

	var removed []any
	for i, v := range r.values {
		if w.task.Reader.IsUnavailable(c, r.fields[i].name, v) {
			r.values[i] = connectapi.Value{}
		} else if v.IsNull() {
			removed = append(removed, r.fields[i].argument)
		}
	}

	arguments, err := r.appendPairs(append(make([]any, 0, 2+2*len(r.fields)), "HSET", key))
	if len(arguments) > 2 {
		w.add(c, arguments...)
	}
	if len(removed) > 0 {
		w.add(c, append([]any{"HDEL", key}, removed...)...)
	}
	return err
}

// textOf returns a struct as JSON, and any other value as its text.
func (w *writer) textOf(c *table.Change) ([]byte, error) {
	if c.IsInferred && c.Form != table.Envelope && (w.cfg.Type == typeJSON || table.HasColumns(c.Row.Schema())) {
		return c.Record.Value.Encoded(), nil
	}
	if c.Row.IsNull() {
		return nil, errors.New("the value is the JSON null")
	}
	r, err := w.rowOf(c.Row)
	if err != nil {
		return nil, err
	}
	if !table.HasColumns(c.Row.Schema()) {
		return r.fields[0].appendText([]byte{}, c.Row)
	}

	for i, v := range r.values {
		if name := r.fields[i].name; w.task.Reader.IsUnavailable(c, name, v) {
			return nil, fmt.Errorf("the source has left out the unchanged TOAST value of %s. Use redis.type=HASH or a pipeline, "+
				"or give the table REPLICA IDENTITY FULL", name)
		}
	}
	return r.object()
}
