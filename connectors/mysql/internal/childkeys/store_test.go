package childkeys

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

var update = flag.Bool("update", false, "write the fixture of the present format")

// memoryTopic is a compacted topic.
type memoryTopic struct{ Records [][2][]byte }

func (m *memoryTopic) Add(key, value []byte) {
	m.Records = append(m.Records, [2][]byte{bytes.Clone(key), bytes.Clone(value)})
}

func (m *memoryTopic) Read(context.Context) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		for _, stored := range m.Records {
			record := connectapi.Record{Key: connectapi.NewValue(connectapi.BytesSchema, stored[0])}
			if stored[1] != nil {
				record.Value = connectapi.NewValue(connectapi.BytesSchema, stored[1])
			}
			if !yield(record, nil) {
				return
			}
		}
	}
}

func (m *memoryTopic) compact() {
	isSeen := map[string]bool{}
	var kept [][2][]byte
	for _, record := range slices.Backward(m.Records) {
		if !isSeen[string(record[0])] && record[1] != nil {
			kept = append(kept, record)
		}
		isSeen[string(record[0])] = true
	}
	slices.Reverse(kept)
	m.Records = kept
}

var orders, items = schema.TableID{Database: "shop", Name: "orders"}, schema.TableID{Database: "shop", Name: "items"}

// world is a store of items, which have an id and refer to an order.
type world struct {
	*Store
	t        testing.TB
	cfg      Config
	topic    memoryTopic
	position Position
}

func newWorld(t testing.TB) *world {
	w := &world{t: t}
	w.cfg = Config{Topic: &w.topic, Position: &w.position, Secret: "secret", Folder: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	w.open()
	t.Cleanup(w.close)

	key := schema.ForeignKey{Columns: []string{"sale"}, Parent: orders, ParentColumns: []string{"id"}, OnDelete: schema.Cascade}
	table := w.Add(items, []Link{{ForeignKey: key}})
	w.SetLayout(table, NewLayout([]Column{{Name: "id", Type: "integer"}, {Name: "sale", Type: "integer"}}, 1, table.Links))
	w.Commit()
	w.Checkpoint()
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) open() {
	w.t.Helper()
	var err error
	w.Store, err = Open(w.t.Context(), w.cfg)
	w.must(err)
}

func (w *world) close() {
	if w.Store != nil {
		w.must(w.Close())
		w.Store = nil
	}
}

func (w *world) insert(id, order string) {
	w.Change(w.Table(items), nil, Row{[]byte(id), []byte(order)})
	w.must(w.Spill())
}

// deleteOrder returns the ids of the items that go with an order.
func (w *world) deleteOrder(order string) []string {
	var effects deletedIDs
	w.must(w.Cascade(Change{Table: orders, Columns: []string{"id"}, Before: Row{[]byte(order)}}, &effects))
	slices.Sort(effects)
	return effects
}

type deletedIDs []string

func (d *deletedIDs) Changed(_ *Table, before, _ Row) error {
	*d = append(*d, string(before[0]))
	return nil
}

func (*deletedIDs) Missed(t *Table) error { return fmt.Errorf("%s is missed", t.ID) }

func (*deletedIDs) AreEqual(*Table, Column, []byte, []byte) (bool, error) { return false, nil }

func TestAStoreIsExactlyAsItWasAtAnyStoredPosition(t *testing.T) {
	for seed := range uint64(5) {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		rows, committed, stored := map[string]string{}, map[string]string{}, map[string]string{}
		storedPosition := w.position

		for step := range 150 {
			order := fmt.Sprint(random.IntN(5))
			switch random.IntN(12) {
			case 0, 1:
				var want []string
				for _, id := range slices.Sorted(maps.Keys(rows)) {
					if rows[id] == order {
						want = append(want, id)
						delete(rows, id)
					}
				}
				if got := w.deleteOrder(order); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d: %d items are deleted, want %d", seed, step, len(got), len(want))
				}
			case 2, 3, 4:
				w.Commit()
				committed = maps.Clone(rows)
			case 5, 6:
				w.Checkpoint()
				stored, storedPosition = maps.Clone(committed), w.position
			case 7:
				w.close()
				if random.IntN(2) == 0 {
					w.topic.compact()
				}
				w.position, rows, committed = storedPosition, maps.Clone(stored), maps.Clone(stored)
				w.open()
			default:
				for i := range []int{1, 3, 1500}[random.IntN(3)] {
					id := fmt.Sprintf("%d-%0100d", step, i)
					rows[id] = order
					w.insert(id, order)
				}
			}
		}
	}
}

func TestAJournalDoesNotGrowWithRowsThatAreGone(t *testing.T) {
	w := newWorld(t)
	w.insert("kept", "1")

	for range 4 * minWastefulWeight / recordWeight {
		w.insert("brief", "2")
		w.Change(w.Table(items), Row{[]byte("brief"), []byte("2")}, nil)
		w.Commit()
		w.Checkpoint()
		w.must(w.Compact(func() error { return nil }))
	}
	w.topic.compact()

	if limit := 2 * minWastefulWeight / recordWeight; len(w.topic.Records) > limit {
		t.Errorf("the topic has %d records, want at most %d", len(w.topic.Records), limit)
	}
	w.close()
	w.must(os.RemoveAll(w.cfg.Folder))
	w.open()
	if got := slices.Concat(w.deleteOrder("1"), w.deleteOrder("2")); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("the store has %v", got)
	}
}

func TestNoKeyIsKeptInClear(t *testing.T) {
	const hidden = "ada@example.com"
	w := newWorld(t)
	w.insert(hidden, "1")
	w.Commit()
	w.Checkpoint()
	w.close()

	all := slices.Concat(w.topic.Records[1][:]...)
	files, _ := filepath.Glob(filepath.Join(w.cfg.Folder, "*"))
	for _, file := range files {
		content, err := os.ReadFile(file)
		w.must(err)
		all = append(all, content...)
	}
	if bytes.Contains(all, []byte(hidden)) || !slices.ContainsFunc(files, func(name string) bool { return strings.HasSuffix(name, ".sst") }) {
		t.Errorf("the key is in the topic or in one of %v", files)
	}

	other := w.cfg
	other.Secret, other.Folder = "another", t.TempDir()
	if _, err := Open(t.Context(), other); !errors.Is(err, ErrLost) {
		t.Errorf("another secret gives %v", err)
	}

	w.topic.Records = nil // the cache is enough after a clean stop
	w.open()
	if got := w.deleteOrder("1"); !slices.Equal(got, []string{hidden}) {
		t.Errorf("the store has %v", got)
	}
}

func TestAStoreOfVersion1Opens(t *testing.T) {
	const path = "testdata/version-1.json"
	w := newWorld(t)
	fixture := struct {
		Position *Position
		Topic    *memoryTopic
	}{&w.position, &w.topic}
	if *update {
		w.insert("7", "1")
		w.Commit()
		w.Checkpoint()
		text, _ := json.Marshal(fixture)
		w.must(os.WriteFile(path, append(text, '\n'), 0o600))
	}
	w.close()

	text, err := os.ReadFile(path)
	w.must(errors.Join(err, json.Unmarshal(text, &fixture)))
	w.open()

	if got := w.deleteOrder("1"); !slices.Equal(got, []string{"7"}) {
		t.Errorf("the store has %v", got)
	}
}
