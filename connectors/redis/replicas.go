package redis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

// ownPrefix begins the keys that the sink keeps for itself. docs/internals/formats/replica-state.md describes them.
const ownPrefix = "penstock:"

// target is a [replica.Scanner] and a [replica.Loader] that keeps each row in a key of its own.
type target struct {
	client goredis.UniversalClient
	prefix string
	format string
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.Indexer
	replica.Scanner
	replica.Remover
} = (*target)(nil)

func newTarget(client goredis.UniversalClient, cfg SinkConfig) *target {
	return &target{client: client, prefix: cfg.Prefix, format: cfg.Format}
}

func (t *target) isJSON() bool { return t.format == "json" }

func (t *target) stateKey(name replica.Name) string {
	return ownPrefix + "state:" + t.prefix + name.Table
}

func (t *target) Traits() replica.Traits {
	// The server does nothing else while it runs a transaction, so batches are small.
	return replica.Traits{
		HasAtomicWrites: true,
		Stamping:        replica.StampsMarkedRows,
		BatchBytes:      256 << 10,
		Linger:          10 * time.Millisecond,
		CheckInterval:   5 * time.Second,
	}
}

// TableName returns a name without the separator, so that the keys of no table begin like those of another.
func (t *target) TableName(source replica.Name) replica.Name {
	name := strings.ReplaceAll(source.Table, ":", "_")
	if strings.HasPrefix(t.prefix+name+":", ownPrefix) {
		name += "_"
	}
	return replica.Name{Table: name}
}

func (t *target) ColumnName(source string) string { return source }

// exactNumber is the native type of integers and decimals, whose text stays when they get wider.
const exactNumber = "number"

func (t *target) ColumnType(c replica.Column) (native string, limits table.Limits) {
	if t.isJSON() || hasParts(c.Type) {
		limits = jsonLimits
		limits.JSON.NoNull = c.Type.Elem != nil
	}
	if kind := c.Type.Kind; kind.IsInteger() || kind == table.Decimal {
		return exactNumber, limits
	}
	return c.Type.String(), limits
}

func (t *target) Inspect(ctx context.Context, name replica.Name) (exists bool, state replica.State, err error) {
	stored, err := t.client.HGetAll(ctx, t.stateKey(name)).Result()
	if err != nil {
		return false, state, classify(err)
	}
	if len(stored) == 0 {
		errFound := errors.New("a key has the table's prefix")
		err := t.eachPage(ctx, t.live(name), func([]string) error { return errFound })
		if errors.Is(err, errFound) {
			return true, state, nil
		}
		return false, state, err
	}

	if format := stored["format"]; format != "" && format != t.format {
		return false, state, &replica.BlockedError{Err: fmt.Errorf("its rows have the format %.20s. Set that again, or delete "+
			"the keys %s* and %s", format, t.live(name).prefix, t.stateKey(name))}
	}
	state.Revision, _ = strconv.ParseInt(stored["revision"], 10, 64) // a vacant name has none
	state.Data = []byte(stored["state"])
	return state.Revision > 0, state, nil
}

// fence is the revision that a table's state must have for a step to go on.
type fence struct {
	key      string
	revision int64
}

func (t *target) fenceOf(name replica.Name, s *replica.Step) fence {
	return fence{t.stateKey(name), s.State.Revision - 1}
}

// transact runs the commands that fill queues, unless another task has written the table (I2).
func (t *target) transact(ctx context.Context, f fence, fill func(goredis.Pipeliner) error) error {
	err := t.client.Watch(ctx, func(tx *goredis.Tx) error {
		revision, err := tx.HGet(ctx, f.key, "revision").Int64()
		if err != nil && !errors.Is(err, goredis.Nil) {
			return err
		}
		if revision != f.revision {
			return fmt.Errorf("%w, or the server has lost data", replica.ErrConflict)
		}
		err = causeOf(tx.TxPipelined(ctx, fill))
		leaveReplica(ctx, tx, err, f.key)
		return err
	}, f.key)
	return errorOfTransaction(err)
}

func errorOfTransaction(err error) error {
	switch {
	case errors.Is(err, goredis.TxFailedErr):
		return replica.ErrConflict
	case hasCode(err, "WRONGTYPE"):
		return fmt.Errorf("%w: one of its keys has another type: %w", replica.ErrNeedsLoad, err)
	}
	return classify(err)
}

func (t *target) queueState(ctx context.Context, pipe goredis.Pipeliner, s *replica.Step) {
	pipe.HSet(ctx, t.stateKey(s.Table.Name), "revision", s.State.Revision, "state", s.State.Data, "format", t.format)
	if s.EndsRanges {
		pipe.Unlink(ctx, t.rangesKey(s.Table.Name))
	}
}

func (t *target) storeState(ctx context.Context, s *replica.Step) error { return t.Write(ctx, s, nil) }

func (t *target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return t.transact(ctx, t.fenceOf(s.Table.Name, s), func(pipe goredis.Pipeliner) error {
		for _, b := range batches {
			if err := t.queueBatch(ctx, pipe, s.Table, b); err != nil {
				return err
			}
		}
		t.queueState(ctx, pipe, s)
		return nil
	})
}

func (t *target) queueBatch(ctx context.Context, pipe goredis.Pipeliner, described *replica.Table, b *replica.Batch) error {
	keyColumns := keyColumnsIn(b, described)
	space, r, isIndexed := t.keyspaceOf(described), newRow(b.Schema), described.ColumnWith(replica.RoleHash) != nil
	keys := make([]string, len(b.Rows))
	for i, encoded := range b.Rows {
		if err := r.read(encoded); err != nil {
			return table.Reject(err)
		}
		keys[i] = r.key(space.prefix, ":", keyColumns)

		if isIndexed {
			queueIndexChange(ctx, pipe, space, keys[i], b, r)
		}
		if err := t.queueRow(ctx, pipe, keys[i], b.Op, r); err != nil {
			return table.Reject(err)
		}
	}

	if b.Op == replica.Patch && t.isJSON() {
		return t.queueJSONPatches(ctx, pipe, keys, b, r)
	}
	return nil
}

func (t *target) queueRow(ctx context.Context, pipe goredis.Pipeliner, key string, op replica.Op, r *row) error {
	switch {
	case op == replica.Delete:
		pipe.Del(ctx, key)
		return nil
	case t.isJSON() && op == replica.Patch:
		return nil
	case t.isJSON():
		text, err := r.object()
		pipe.Set(ctx, key, text, 0)
		return err
	case op == replica.Upsert:
		pipe.Del(ctx, key)
	case op == replica.Patch:
		if nulls := r.nulls(); len(nulls) > 0 {
			pipe.HDel(ctx, key, nulls...)
		}
	}

	command, err := r.appendPairs(append(make([]any, 0, 2+2*len(r.fields)), "HSET", key))
	pipe.Do(ctx, command...)
	return err
}

// queueJSONPatches reads the rows that a batch changes, since JSON text can only be replaced as a whole.
func (t *target) queueJSONPatches(ctx context.Context, pipe goredis.Pipeliner, keys []string, b *replica.Batch, r *row) error {
	stored, err := t.readRows(ctx, keys)
	if err != nil {
		return err
	}

	for i, encoded := range b.Rows {
		_ = r.read(encoded) // queueBatch has read it before
		text, err := r.object()
		patch := map[string]json.RawMessage{}
		if err == nil {
			err = json.Unmarshal(text, &patch)
		}
		if err != nil {
			return table.Reject(err)
		}

		patched := storedRow{}
		maps.Copy(patched, stored[i])
		for _, c := range b.Columns {
			if delete(patched, c.Name); patch[c.Name] != nil {
				patched[c.Name] = string(patch[c.Name])
			}
		}
		t.queueStoredRow(ctx, pipe, keys[i], patched)
	}
	return nil
}

// scoreOf returns the score of a row's hash in an index. A double holds 13 hexadecimal digits exactly.
func scoreOf(hash string) float64 {
	n, _ := strconv.ParseUint(fmt.Sprintf("%.13s", hash), 16, 64)
	return float64(n)
}

// keyColumnsIn returns where a batch has the columns of its table's key.
func keyColumnsIn(b *replica.Batch, described *replica.Table) []int {
	var keyColumns []int
	for _, i := range described.Key {
		isThatColumn := func(c replica.Column) bool { return c.ID == described.Columns[i].ID }
		keyColumns = append(keyColumns, slices.IndexFunc(b.Columns, isThatColumn))
	}
	return keyColumns
}

// queueIndexChange keeps the index of a table without a key. It has the numbers of the rows that are not deleted.
func queueIndexChange(ctx context.Context, pipe goredis.Pipeliner, space keyspace, key string, b *replica.Batch, r *row) {
	var hash connectapi.Value
	isDeleted := b.Op == replica.Delete
	for i, c := range b.Columns {
		if c.Role == replica.RoleHash {
			hash = r.values[i]
		} else if c.Role == replica.RoleDeleted && !r.values[i].IsNull() {
			isDeleted, _ = r.values[i].Bool()
		}
	}

	if number := space.suffixOf(key); isDeleted {
		pipe.ZRem(ctx, space.index, number)
	} else if !hash.IsNull() {
		pipe.ZAdd(ctx, space.index, goredis.Z{Score: scoreOf(string(hash.Encoded())), Member: number})
	}
}

func (t *target) Find(ctx context.Context, described *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const maxCollisions = 8 // the rows beyond those that are wanted make up for hashes with the same score
	space, hashColumn := t.keyspaceOf(described), described.ColumnWith(replica.RoleHash).Name

	pipe, candidates := t.client.Pipeline(), map[string]*goredis.StringSliceCmd{}
	for hash, count := range wanted {
		score := strconv.FormatFloat(scoreOf(hash), 'f', 0, 64)
		candidates[hash] = pipe.ZRangeArgs(ctx, goredis.ZRangeArgs{
			Key: space.index, Start: score, Stop: score, ByScore: true, Count: int64(count + maxCollisions),
		})
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, classify(err)
	}

	var keys []string
	for _, numbers := range candidates {
		for _, number := range numbers.Val() {
			keys = append(keys, space.prefix+number)
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)

	found := map[string][]int64{}
	for page := range slices.Chunk(keys, pageKeys) {
		rows, err := t.readRows(ctx, page)
		if err != nil {
			return nil, err
		}
		for i, row := range rows {
			hash := strings.Trim(row[hashColumn], `"`)
			if number, err := strconv.ParseInt(space.suffixOf(page[i]), 10, 64); err == nil && len(found[hash]) < wanted[hash] {
				found[hash] = append(found[hash], number)
			}
		}
	}
	return found, nil
}

func (t *target) Close(context.Context) error { return t.client.Close() }
