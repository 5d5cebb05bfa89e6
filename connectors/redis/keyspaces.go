package redis

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// pageKeys is about how many keys one request visits.
const pageKeys = 500

// keyspace names the keys of a table, or of its staging table.
type keyspace struct {
	prefix string // of the rows
	index  string // a sorted set, if the table has no key in the source

	// Only a key with one of these fields is a row. The others are the user's, and are left alone. Nil: all keys count.
	keyFields []string
}

func (k keyspace) suffixOf(key string) string { return key[len(k.prefix):] }

// has reports whether the value of a key is a row.
func (k keyspace) has(row storedRow) bool {
	hasField := func(name string) bool { _, isSet := row[name]; return isSet }
	return row != nil && (k.keyFields == nil || slices.ContainsFunc(k.keyFields, hasField))
}

// withAllKeys is for a caller that reads the keys anyway, and asks [keyspace.has] itself.
func (k keyspace) withAllKeys() keyspace {
	k.keyFields = nil
	return k
}

func (t *target) live(name replica.Name) keyspace {
	return keyspace{prefix: t.prefix + name.Table + ":", index: ownPrefix + "index:" + t.prefix + name.Table}
}

func (t *target) staging(name replica.Name) keyspace {
	return keyspace{prefix: ownPrefix + "staged:" + t.prefix + name.Table + ":", index: ownPrefix + "staged-index:" + t.prefix + name.Table}
}

// rowsOf returns the live keyspace of a table, whose rows may also have the columns of another definition. That may be nil.
func (t *target) rowsOf(described, other *replica.Table) keyspace {
	space := t.live(described.Name)
	for _, d := range []*replica.Table{described, other} {
		if d != nil {
			space.keyFields = append(space.keyFields, d.Columns[d.Key[0]].Name)
		}
	}
	space.keyFields = slices.Compact(space.keyFields)
	return space
}

func (t *target) keyspaceOf(described *replica.Table) keyspace {
	if described.IsStaged {
		return t.staging(described.Name)
	}
	return t.rowsOf(described, nil)
}

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// eachPage calls visit with the keys of all rows. As with any SCAN, a key may come twice.
func (t *target) eachPage(ctx context.Context, space keyspace, visit func(keys []string) error) error {
	for cursor := uint64(0); ; {
		keys, next, err := t.client.Scan(ctx, cursor, globEscaper.Replace(space.prefix)+"*", pageKeys).Result()
		if err != nil {
			return classify(err)
		}
		if keys, err = t.onlyRows(ctx, space, keys); len(keys) > 0 {
			err = visit(keys)
		}
		if cursor = next; cursor == 0 || err != nil {
			return err
		}
	}
}

// onlyRows removes the keys that are no rows.
func (t *target) onlyRows(ctx context.Context, space keyspace, keys []string) (rows []string, err error) {
	if space.keyFields == nil || len(keys) == 0 {
		return keys, nil
	}

	stored, err := t.readRows(ctx, keys)
	for i, row := range stored {
		if space.has(row) {
			rows = append(rows, keys[i])
		}
	}
	return rows, err
}

// changePages runs a transaction for each page of keys.
func (t *target) changePages(ctx context.Context, f fence, space keyspace, fill func(goredis.Pipeliner, []string) error) error {
	return t.eachPage(ctx, space, func(keys []string) error {
		return t.transact(ctx, f, func(pipe goredis.Pipeliner) error { return fill(pipe, keys) })
	})
}

// storedRow has the fields of a hash, or the members of an object as JSON.
type storedRow map[string]string

// readRows returns the rows of some keys. That of a key which is gone, or is not a row, is nil.
func (t *target) readRows(ctx context.Context, keys []string) ([]storedRow, error) {
	results, err := t.client.Pipelined(ctx, func(pipe goredis.Pipeliner) error {
		for _, key := range keys {
			if t.isJSON() {
				pipe.Get(ctx, key)
			} else {
				pipe.HGetAll(ctx, key)
			}
		}
		return nil
	})
	isFailure := func(err error) bool { return err != nil && !errors.Is(err, goredis.Nil) && !hasCode(err, "WRONGTYPE") }
	if isFailure(err) {
		return nil, classify(err)
	}

	rows := make([]storedRow, len(keys))
	for i, result := range results {
		if isFailure(result.Err()) {
			return nil, classify(result.Err())
		}
		if hash, isHash := result.(*goredis.MapStringStringCmd); isHash {
			if len(hash.Val()) > 0 {
				rows[i] = hash.Val()
			}
			continue
		}

		var members map[string]json.RawMessage
		if json.Unmarshal([]byte(result.(*goredis.StringCmd).Val()), &members) == nil {
			rows[i] = storedRow{}
			for name, value := range members {
				rows[i][name] = string(value)
			}
		}
	}
	return rows, nil
}

// queueStoredRow replaces the value of a key.
func (t *target) queueStoredRow(ctx context.Context, pipe goredis.Pipeliner, key string, row storedRow) {
	if !t.isJSON() {
		if pipe.Del(ctx, key); len(row) > 0 {
			pipe.HSet(ctx, key, map[string]string(row))
		}
		return
	}

	text := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(row)) {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(append(jsonvalue.AppendString(text, name), ':'), row[name]...)
	}
	pipe.Set(ctx, key, append(text, '}'), 0)
}

func (t *target) clear(ctx context.Context, f fence, spaces ...keyspace) error {
	for _, space := range spaces {
		err := t.changePages(ctx, f, space, func(pipe goredis.Pipeliner, keys []string) error { return pipe.Unlink(ctx, keys...).Err() })
		if err == nil {
			err = t.transact(ctx, f, func(pipe goredis.Pipeliner) error { return pipe.Unlink(ctx, space.index).Err() })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyRows replaces the keys of one keyspace by those of another. If moves is set, those are removed.
func (t *target) copyRows(ctx context.Context, f fence, from, to keyspace, moves bool) error {
	return t.changePages(ctx, f, from, func(pipe goredis.Pipeliner, keys []string) error {
		for _, key := range keys { // unlike RENAME, COPY does not fail for a key that comes twice
			pipe.Do(ctx, "COPY", key, to.prefix+from.suffixOf(key), "REPLACE")
		}
		if moves {
			pipe.Unlink(ctx, keys...)
		}
		return nil
	})
}

// clearAndStore empties a keyspace, and stores the state of a step.
func (t *target) clearAndStore(ctx context.Context, s *replica.Step, space keyspace) error {
	if err := t.clear(ctx, t.fenceOf(s.Table.Name, s), space); err != nil {
		return err
	}
	return t.storeState(ctx, s)
}

// Create removes what an interrupted Rename has left under the name.
func (t *target) Create(ctx context.Context, s *replica.Step) error {
	isVacant, err := t.client.HExists(ctx, t.stateKey(s.Table.Name), "vacant").Result()
	if err != nil {
		return classify(err)
	}
	if isVacant {
		return t.clearAndStore(ctx, s, t.rowsOf(s.Table, nil))
	}
	return t.storeState(ctx, s)
}

func (t *target) Stage(ctx context.Context, s *replica.Step) error {
	return t.clearAndStore(ctx, s, t.staging(s.Table.Name))
}

func (t *target) Truncate(ctx context.Context, s *replica.Step) error {
	return t.clearAndStore(ctx, s, t.keyspaceOf(s.Table))
}

// Swap replaces one key after the other, so readers find the old or the new value of each row.
func (t *target) Swap(ctx context.Context, s *replica.Step) error {
	live, staging, f := t.rowsOf(s.Table, s.From), t.staging(s.Table.Name), t.fenceOf(s.Table.Name, s)
	if s.From == nil { // it is adopted
		live = live.withAllKeys()
	}

	err := t.changePages(ctx, f, live, func(pipe goredis.Pipeliner, keys []string) error {
		found, err := t.client.Pipelined(ctx, func(lookups goredis.Pipeliner) error {
			for _, key := range keys {
				lookups.Exists(ctx, staging.prefix+live.suffixOf(key))
			}
			return nil
		})
		for i := 0; err == nil && i < len(keys); i++ {
			if found[i].(*goredis.IntCmd).Val() == 0 {
				pipe.Unlink(ctx, keys[i])
			}
		}
		return err
	})
	if err == nil {
		err = t.copyRows(ctx, f, staging, live, true)
	}
	if err == nil {
		err = t.transact(ctx, f, func(pipe goredis.Pipeliner) error {
			queueIndexMove(ctx, pipe, staging, live)
			t.queueState(ctx, pipe, s)
			return nil
		})
	}

	// A second call would take the rows that were moved for old ones. So the error loses its kind, and the table is loaded again.
	if err != nil {
		return errors.New("replacing its keys: " + err.Error())
	}
	return nil
}

// queueIndexMove renames an index, which need not exist.
func queueIndexMove(ctx context.Context, pipe goredis.Pipeliner, from, to keyspace) {
	const placeholder = "" // RENAME fails without a key
	pipe.Unlink(ctx, to.index)
	pipe.ZAdd(ctx, from.index, goredis.Z{Member: placeholder})
	pipe.Rename(ctx, from.index, to.index)
	pipe.ZRem(ctx, to.index, placeholder)
}

// Alter rewrites all rows if a column is dropped or renamed.
func (t *target) Alter(ctx context.Context, s *replica.Step) error {
	newNames, err := s.NewFieldNames()
	if err != nil {
		return err
	}
	if len(newNames) == 0 {
		return t.storeState(ctx, s)
	}

	return t.rewriteRows(ctx, s, func(_ goredis.Pipeliner, _ string, row storedRow) (isChanged bool) {
		for name, newName := range newNames {
			value, isSet := row[name]
			if delete(row, name); isSet && newName != "" {
				row[newName] = value
			}
			isChanged = isChanged || isSet
		}
		return isChanged
	})
}

// rewriteRows stores the rows that change has changed, and then the state of a step.
func (t *target) rewriteRows(ctx context.Context, s *replica.Step, change func(goredis.Pipeliner, string, storedRow) bool) error {
	space := t.keyspaceOf(s.Table)
	if !s.Table.IsStaged {
		space = t.rowsOf(s.Table, s.From)
	}

	err := t.changePages(ctx, t.fenceOf(s.Table.Name, s), space.withAllKeys(), func(pipe goredis.Pipeliner, keys []string) error {
		rows, err := t.readRows(ctx, keys)
		for i, row := range rows {
			if space.has(row) && change(pipe, keys[i], row) {
				t.queueStoredRow(ctx, pipe, keys[i], row)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return t.storeState(ctx, s)
}

// Rename copies the rows, moves the state, and removes the old rows. While a name has rows and no state, it is marked as vacant.
func (t *target) Rename(ctx context.Context, s *replica.Step) error {
	from, to, f := t.rowsOf(s.From, nil), t.rowsOf(s.Table, nil), t.fenceOf(s.From.Name, s)
	markVacant := func(pipe goredis.Pipeliner, name replica.Name) error {
		pipe.Del(ctx, t.stateKey(name))
		return pipe.HSet(ctx, t.stateKey(name), "vacant", "true").Err()
	}

	err := t.transact(ctx, f, func(pipe goredis.Pipeliner) error { return markVacant(pipe, s.Table.Name) })
	if err == nil {
		err = t.clear(ctx, f, to)
	}
	if err == nil {
		err = t.copyRows(ctx, f, from, to, false)
	}
	if err == nil {
		err = t.transact(ctx, f, func(pipe goredis.Pipeliner) error {
			queueIndexMove(ctx, pipe, from, to)
			pipe.Del(ctx, t.stateKey(s.Table.Name), t.rangesKey(s.From.Name))
			t.queueState(ctx, pipe, s)
			return markVacant(pipe, s.From.Name)
		})
	}
	if err != nil {
		return err
	}

	f.revision = 0
	if err = t.clear(ctx, f, from, t.staging(s.From.Name)); err == nil {
		err = t.transact(ctx, f, func(pipe goredis.Pipeliner) error { return pipe.Del(ctx, f.key).Err() })
	}
	if errors.Is(err, replica.ErrConflict) { // a new table has the name, and has removed the rows
		return nil
	}
	return err
}

func (t *target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	space, current := t.keyspaceOf(s.Table), strconv.FormatInt(generation, 10)
	generationColumn, deletedColumn := s.Table.ColumnWith(replica.RoleGeneration).Name, s.Table.ColumnWith(replica.RoleDeleted).Name

	return t.rewriteRows(ctx, s, func(pipe goredis.Pipeliner, key string, row storedRow) bool {
		if row[generationColumn] == current || row[deletedColumn] == "true" {
			return false
		}
		row[deletedColumn] = "true"
		for c, v := range s.Fills() {
			if row[c.Name] = string(v.Encoded()); t.isJSON() {
				row[c.Name] = strconv.Quote(row[c.Name])
			}
		}
		pipe.ZRem(ctx, space.index, space.suffixOf(key))
		return true
	})
}
