package keyindex

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// lookups is a store whose builds read nothing until the test lets them.
type lookups struct {
	*testing.T
	store *Store
	gate  chan error // what the reads of builds return; they succeed once it is closed
	read  int64      // the rows that the last lookup has read
}

func newLookups(t *testing.T) *lookups {
	s, err := Open(t.TempDir(), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return &lookups{T: t, store: s, gate: make(chan error)}
}

// expect looks for a key, and checks its places.
func (l *lookups) expect(of *Table[numbers], key int64, want ...string) {
	l.Helper()
	table := *of
	table.ReadKeys = func(ctx context.Context, f numbers, visit func(uint32, rows.Row) error) error {
		l.read += f.count
		return of.ReadKeys(ctx, f, visit)
	}
	table.ReadKeysLater = func(ctx context.Context, f numbers, visit func(uint32, rows.Row) error) error {
		select {
		case err := <-l.gate:
			return errors.Join(err, of.ReadKeys(ctx, f, visit))
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	var got []string
	l.read = 0
	ctx, cancel := context.WithCancel(l.Context())
	defer cancel() // a build has to outlast it
	err := Find(ctx, l.store, &table, []string{string(rows.Row{}.AppendInt(key))}, func(_ string, at PlaceIn[numbers]) {
		got = append(got, fmt.Sprint(at.File.FilePath(), "@", at.Position))
	})
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		l.Fatalf("key %d is at %q, want %q: %v", key, got, want, err)
	}
}

func (l *lookups) expectRead(want int64) {
	l.Helper()
	if l.read != want {
		l.Fatalf("the lookup has read %d rows, want %d", l.read, want)
	}
}

// beginIndex looks for a key twice. The first lookup in an empty index only searches.
func (l *lookups) beginIndex(of *Table[numbers], key int64, want ...string) {
	l.Helper()
	l.expect(of, key, want...)
	l.expect(of, key, want...)
}

var older, loaded, newer = numbers{0, 10}, numbers{5, minBulkRows}, numbers{7, 1}

func TestLookupsGoOnWhileTheIndexIsBuilt(t *testing.T) {
	l := newLookups(t)
	l.beginIndex(tableOf(nil, older), 7, "0+10@2")

	l.expect(tableOf(nil, older, loaded), 7, "0+10@2", "5+200000@199997")
	updated := tableOf(map[numbers][]uint32{older: {2}, loaded: {199997}}, older, loaded, newer)
	l.expect(updated, 7, "7+1@0")
	l.expectRead(loaded.count + newer.count)

	close(l.gate)
	<-l.store.build.done
	l.expect(updated, 7, "7+1@0")
	l.expectRead(newer.count)
	l.expect(updated, 8, "0+10@1", "5+200000@199996")
	l.expectRead(0)
}

func TestTheFileOfABusyCommitIsSearchedUntilSmallOnesJoinIt(t *testing.T) {
	l, busy := newLookups(t), numbers{100, minSearchedRows}
	for range 2 {
		l.expect(tableOf(nil, busy), 100, "100+10000@9999")
		l.expectRead(busy.count)
	}

	for range 2 {
		l.expect(tableOf(nil, busy, older), 100, "100+10000@9999")
	}
	l.expectRead(0)
}

func TestOtherTablesAreFoundDuringABuild(t *testing.T) {
	l := newLookups(t)
	small, large := tableOf(nil, older), tableOf(nil, loaded)
	small.ID, large.ID = "small", "large"

	l.beginIndex(tableOf(nil, loaded), 5, "5+200000@199999")

	for range 3 {
		l.expect(large, 6, "5+200000@199998")
		l.expect(small, 6, "0+10@3")
	}
	l.expectRead(0)
}

func TestABuildThatHasFailedIsRepeatedInTheForeground(t *testing.T) {
	l := newLookups(t)
	l.beginIndex(tableOf(nil, loaded), 5, "5+200000@199999")

	l.gate <- errors.New("the store is away")
	<-l.store.build.done

	l.expect(tableOf(nil, loaded), 6, "5+200000@199998")
	l.expect(tableOf(nil, loaded), 7, "5+200000@199997")
	l.expectRead(0)
}

func TestARollbackDuringABuildBringsDeletedRowsBack(t *testing.T) {
	l := newLookups(t)
	before, after := tableOf(map[numbers][]uint32{loaded: {199999}}, loaded), tableOf(nil, loaded)
	before.Snapshot, after.Snapshot, after.HasAncestor = 2, 1, func(id int64) bool { return id == 1 }
	before.HasAncestor = func(int64) bool { return true }
	l.beginIndex(before, 5)

	l.expect(after, 5, "5+200000@199999")
	l.expect(after, 5, "5+200000@199999")

	l.expectRead(0)
}

func TestAnEmptyIndexReadsOnlyTheFilesThatMayHaveTheKeys(t *testing.T) {
	for _, size := range []int64{10, minBulkRows} {
		l := newLookups(t)
		first, second, third := numbers{0, size}, numbers{size, size}, numbers{2 * size, size}
		table := tableOf(nil, first, second, third)
		table.MayHaveAny = func(f numbers, keys []string) bool {
			value, _ := rows.Row(keys[0]).Next()
			return rows.Int(value) >= f.first && rows.Int(value) < f.first+f.count
		}

		key := string(rows.Row{}.AppendInt(size))
		if files, err := FilesToRead(l.store, table, []string{key}); err != nil || !slices.Equal(files, []numbers{second}) {
			t.Errorf("the files to read are %v: %v", files, err)
		}
		for _, f := range []numbers{second, first, third} {
			l.expect(table, f.first+size-1, f.FilePath()+"@0")
			l.expectRead(size)
			if l.store.build != nil {
				t.Fatal("a search has begun a build")
			}
		}

		// By now the searches have cost as much as the index.
		close(l.gate)
		l.expect(table, size-1, first.FilePath()+"@0")
		if err := l.store.awaitBuild(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.expect(table, 2*size-1, second.FilePath()+"@0")
		l.expectRead(0)
	}
}
