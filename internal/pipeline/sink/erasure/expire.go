package erasure

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"time"
	"unique"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// Expire removes the rows that were deleted or replaced before a time, and returns their number.
func (t *Table) Expire(ctx context.Context, before time.Time) (int64, error) {
	choose := t.chooseDeleted
	if t.Mode == replica.History {
		choose = t.chooseReplaced
	}

	isExpired, count, err := choose(ctx, before)
	if err == nil && count > 0 {
		err = t.remove(ctx, isExpired, func(*tablescan.Row) bool { return false })
	}

	// A lake keeps the removed rows in its earlier versions. A table without changes gets no other maintenance that would
	// expire those.
	if lake := t.Target.Rewriter; lake != nil && err == nil {
		err = lake.ExpireVersions(ctx, t.Table)
	}
	return count, err
}

func isBefore(text []byte, limit time.Time) bool {
	at, _, err := table.ParseTimestamp(string(text))
	return err == nil && at.Before(limit)
}

// chooseDeleted selects the rows of the mode soft_delete that were marked before a time.
func (t *Table) chooseDeleted(ctx context.Context, before time.Time) (isExpired predicate, count int64, err error) {
	if t.ColumnWith(replica.RoleSyncedAt) == nil {
		return nil, 0, errors.New("it has no column _synced_at, so the age of its rows is not known. " +
			"If it is an archive, rename or drop it")
	}

	mark, syncedAt, isOwn := t.useRole(replica.RoleDeleted), t.useRole(replica.RoleSyncedAt), t.ownRows()
	isExpired = func(row *tablescan.Row) bool {
		return isOwn(row) && isTrue(row.Text(mark)) && isBefore(row.Text(syncedAt), before)
	}
	err = t.scan(ctx, func(row *tablescan.Row) {
		if isExpired(row) {
			count++
		}
	})
	return isExpired, count, err
}

// A history is shortened like a compacted log. Its old part ends before the first row that is recent. Of that part,
// only the rows stay that give the table as it was at the end: the last truncation, and the latest values of each row
// that existed. A replay then gives the same table as before, at each later row.
//
// The present key may not tell apart the rows from before a change of the key. Those stay until the truncation that
// has followed the change is old.
//
// Scans have no order, so the events of a key are brought together in memory. A large table is scanned several times
// for that, each time for another share of the keys.

// maxEventsOfScan is about how many events are in memory. Tests lower it.
var maxEventsOfScan int64 = 2_000_000

// event is a row in the old part of a history.
type event struct {
	key         [2]uint64 // a hash
	number      int64
	unavailable unique.Handle[string]
	isDelete    bool
}

// oldPart has the numbers that bound the old part of a history.
type oldPart struct {
	truncation int64 // the last one in it, or 0
	end        int64
	rows       int64 // at most
}

func (t *Table) findOldPart(ctx context.Context, before time.Time) (oldPart, error) {
	op, at := t.useRole(replica.RoleOp), t.useRole(replica.RoleTime)
	old, last := oldPart{end: math.MaxInt64}, int64(0)
	var truncations []int64
	err := t.scan(ctx, func(row *tablescan.Row) {
		number := numberOf(row)
		if !isBefore(row.Text(at), before) {
			old.end = min(old.end, number)
			return
		}
		if last, old.rows = max(last, number), old.rows+1; string(row.Text(op)) == opTruncate {
			truncations = append(truncations, number)
		}
	})

	old.end = min(old.end, last+1, t.LastNumber+1)
	for _, number := range truncations {
		if number < old.end {
			old.truncation = max(old.truncation, number)
		}
	}
	return old, err
}

// chooseReplaced selects the rows of a history that are not needed to tell what the table was at the time before, or later.
func (t *Table) chooseReplaced(ctx context.Context, before time.Time) (predicate, int64, error) {
	old, err := t.findOldPart(ctx, before)
	if err != nil {
		return nil, 0, err
	}

	expired, shares := numberSet{}, uint64((old.rows+maxEventsOfScan-1)/maxEventsOfScan)
	for share := range shares {
		events, err := t.readEvents(ctx, old, expired, func(hash uint64) bool { return hash%shares == share })
		if err != nil {
			return nil, 0, err
		}

		for len(events) > 0 {
			end := 1
			for end < len(events) && events[end].key == events[0].key {
				end++
			}
			if len(t.Shape.SourceKey) > 0 {
				t.expireVersions(events[:end], expired)
			} else {
				expireEqualRows(events[:end], expired)
			}
			events = events[end:]
		}
	}

	// The columns that were scanned so far are forgotten, since the removal only needs the numbers of rows.
	t.scanned = nil
	return func(row *tablescan.Row) bool { return expired.has(numberOf(row)) }, expired.count(), nil
}

var keySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// readEvents returns the events of some keys after the last truncation, by key and number. It adds earlier rows to expired.
func (t *Table) readEvents(
	ctx context.Context, old oldPart, expired numberSet, isWanted func(hash uint64) bool,
) ([]event, error) {
	op, unavailable, identity := t.useRole(replica.RoleOp), t.useRole(replica.RoleUnavailable), t.useAll(t.Shape.SourceKey)
	hasKey := len(identity) > 0
	for i := 0; !hasKey && i < len(t.Shape.SourceColumns()); i++ {
		if !slices.Contains(t.Lacked, i) {
			identity = append(identity, t.use(i))
		}
	}

	var events []event
	var key []byte
	err := t.scan(ctx, func(row *tablescan.Row) {
		number := numberOf(row)
		if number < old.truncation {
			expired.add(number)
		}
		lacksKey := hasKey && slices.ContainsFunc(identity, func(i int) bool { return row.Text(i) == nil })
		hasFormerKey := lacksKey || number <= t.Shape.FormerKeyUntil
		if number <= old.truncation || number >= old.end || hasFormerKey {
			return
		}

		key = row.AppendKey(key[:0], identity)
		if hash := maphash.Bytes(keySeeds[0], key); isWanted(hash) {
			events = append(events, event{
				key:         [2]uint64{hash, maphash.Bytes(keySeeds[1], key)},
				number:      number,
				unavailable: unique.Make(string(row.Text(unavailable))),
				isDelete:    string(row.Text(op)) == opDelete,
			})
		}
	})

	slices.SortFunc(events, func(a, b event) int {
		return cmp.Or(slices.Compare(a.key[:], b.key[:]), cmp.Compare(a.number, b.number))
	})
	return events, err
}

// expireVersions adds those events of one key from which its last version takes no value (I1).
func (t *Table) expireVersions(events []event, expired numberSet) {
	last := events[len(events)-1]
	if last.isDelete {
		expired.add(last.number)
	}

	_, missing := t.columnsLackingIn(last)
	for _, e := range slices.Backward(events[:len(events)-1]) {
		surely, perhaps := t.columnsLackingIn(e)
		if last.isDelete || !slices.ContainsFunc(missing, func(column int) bool { return !slices.Contains(surely, column) }) {
			expired.add(e.number)
		}
		missing = slices.DeleteFunc(missing, func(column int) bool { return !slices.Contains(perhaps, column) })
	}
}

// columnsLackingIn returns the columns whose unchanged TOAST values an event surely lacks, and those that it perhaps
// lacks. The two differ after renames, since an event has the names of its own time.
func (t *Table) columnsLackingIn(e event) (surely, perhaps []int) {
	for name := range strings.FieldsFuncSeq(e.unavailable.Value(), func(r rune) bool { return r == ',' }) {
		isSpelled := func(former string) bool { return t.Names.Apply(former) == name }
		named := t.columnsWhere(func(c shapes.Column) bool { return c.Name == name || slices.ContainsFunc(c.FormerNames, isSpelled) })
		switch len(named) {
		case 0:
			named = t.columnsWhere(func(shapes.Column) bool { return true })
		case 1:
			surely = append(surely, named[0])
		}
		perhaps = append(perhaps, named...)
	}
	return surely, perhaps
}

// columnsWhere returns some of the columns that the source has or had.
func (t *Table) columnsWhere(isWanted func(shapes.Column) bool) (columns []int) {
	for i, c := range t.Shape.Columns {
		if c.Role == "" && isWanted(c) {
			columns = append(columns, i)
		}
	}
	return columns
}

// expireEqualRows is for a table without a key. It adds the events of equal rows up to the last point at which none of
// those existed. If it paired inserts with deletes instead, a crash in between could leave a delete that ends another
// row.
func expireEqualRows(events []event, expired numberSet) {
	existing, end := 0, 0
	for i, e := range events {
		if !e.isDelete {
			existing++
		} else if existing = max(existing-1, 0); existing == 0 {
			end = i + 1
		}
	}
	for _, e := range events[:end] {
		expired.add(e.number)
	}
}
