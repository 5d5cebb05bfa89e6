package keyhash

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func openAt(t *testing.T, folder string, sent Position) *Store {
	s, err := Open(folder, sent, slog.New(slog.DiscardHandler))
	must(t, err)
	return s
}

// differences makes a complete pass, and returns its changes. A removal has the hash 0.
func differences(t *testing.T, s *Store, rows map[string]uint64) map[string]uint64 {
	p, changes := s.Begin("orders"), map[string]uint64{}
	defer p.Close()

	for _, key := range slices.Sorted(maps.Keys(rows)) {
		outcome, err := p.Compare([]byte(key), rows[key])
		if must(t, err); outcome != Unchanged {
			changes[key] = rows[key]
		}
		if again, _ := p.Compare([]byte(key), 9); again != Repeated {
			t.Fatalf("the second row with the key %s is %d", key, again)
		}
	}
	must(t, p.Commit())

	vanished, _, err := p.CountVanished()
	must(t, errors.Join(err, p.RemoveVanished(func(key []byte) error {
		changes[string(key)], vanished = 0, vanished-1
		return nil
	})))
	if must(t, errors.Join(p.Commit(), p.Complete())); vanished != 0 {
		t.Fatalf("%d more keys were counted than removed", vanished)
	}
	return changes
}

func TestAReceiverBecomesEqualWhateverACrashHasDelivered(t *testing.T) {
	random, folder := rand.New(rand.NewPCG(testenv.Seed(t), 0)), t.TempDir()
	s := openAt(t, folder, Position{})
	defer func() { s.Close() }()
	sent, rows, received, hasCrashed := s.Position(), map[string]uint64{}, map[string]uint64{}, false
	set := func(m map[string]uint64, key string, hash uint64) {
		if m[key] = hash; hash == 0 {
			delete(m, key)
		}
	}

	for round := range 120 {
		for range 4 {
			set(rows, fmt.Sprint(random.IntN(6)), random.Uint64N(3))
		}

		crashes, changes := random.IntN(4) == 0, differences(t, s, rows)
		for _, key := range slices.Sorted(maps.Keys(changes)) {
			if !hasCrashed && received[key] == changes[key] {
				t.Fatalf("round %d has repeated the key %s", round, key)
			}
			if !crashes || random.IntN(2) == 0 {
				set(received, key, changes[key])
			}
		}

		switch hasCrashed = crashes; {
		case crashes:
			must(t, s.Close())
			s = openAt(t, folder, sent)
		case !maps.Equal(received, rows):
			t.Fatalf("after round %d the receiver has %v, want %v", round, received, rows)
		case random.IntN(2) == 0:
			sent = s.Position()
			s.Acknowledge(sent.Sequence)
		}
	}
}

func TestAStoreThatDoesNotFitIsReplaced(t *testing.T) {
	for name, spoil := range map[string]func(folder string, sent *Position){
		"older":   func(_ string, sent *Position) { sent.Sequence++ },
		"another": func(_ string, sent *Position) { sent.ID = "other" },
		"marked":  func(folder string, _ *Position) { os.WriteFile(filepath.Join(folder, damageFile), nil, 0o600) },
		"incomplete": func(folder string, _ *Position) {
			files, _ := filepath.Glob(filepath.Join(folder, "MANIFEST*"))
			os.Remove(files[0])
		},
	} {
		folder := t.TempDir()
		s := openAt(t, folder, Position{})
		differences(t, s, map[string]uint64{"a": 1})
		sent := s.Position()
		must(t, s.Close())

		spoil(folder, &sent)
		s = openAt(t, folder, sent)

		if len(s.Tables()) > 0 || s.Position().ID == sent.ID {
			t.Errorf("%s: the store has the tables %q at %v", name, s.Tables(), s.Position())
		}
		must(t, s.Close())
	}
}

var firstLoad = Load{Generation: 7, Receivers: []string{"lake"}}

func beginFirstLoad(t *testing.T, s *Store, table string) {
	p := s.Begin(table)
	defer p.Close()
	p.BeginFirstLoad(firstLoad, s.Position().Sequence+1)
	must(t, errors.Join(p.SetNote(nil), s.Advance()))
}

func TestOnlyRowsInWhichTheReadsOfARangeDifferAreSentAgain(t *testing.T) {
	folder := t.TempDir()
	s := openAt(t, folder, Position{})
	defer func() { s.Close() }()
	beginFirstLoad(t, s, "orders")

	for read, rows := range []map[string]uint64{
		{"same": 1, "gone": 1}, // this read is interrupted
		{"same": 1, "later": 1, "changed": 1, "second": 1},
		{"same": 1, "later": 1, "changed": 2, "third": 1},
	} {
		b := Batch{Load: firstLoad, Read: int64(read), IsLast: read > 0}
		for key, hash := range rows {
			b.Rows = append(b.Rows, Row{[]byte(key), hash})
		}
		must(t, errors.Join(s.Add(t.Context(), "orders", b), s.Close()))
		s = openAt(t, folder, s.Position())
	}
	p := s.Begin("orders")
	p.EndLoad(firstLoad, 0)
	must(t, errors.Join(p.SettleLoads(), p.ForgetLoads()))
	p.Close()

	got := differences(t, s, map[string]uint64{"same": 1, "later": 1, "changed": 1, "second": 1, "third": 1})
	if want := map[string]uint64{"gone": 0, "changed": 1, "second": 1, "third": 1}; !maps.Equal(got, want) {
		t.Errorf("the changes are %v, want %v", got, want)
	}
}

func TestFormat(t *testing.T) {
	s := openAt(t, t.TempDir(), Position{})
	defer s.Close()
	s.header.ID = "ID"
	differences(t, s, map[string]uint64{"a": 1, "b": 2, "c": 3})
	differences(t, s, map[string]uint64{"a": 1, "c": 3})
	must(t, s.doubt("orders", func(_ []byte, e entry) bool { return e.hash == 3 }))

	beginFirstLoad(t, s, "items")
	must(t, s.Add(t.Context(), "items", Batch{Load: firstLoad, Read: 9, Rows: []Row{{[]byte("a"), 1}}, IsLast: true}))

	var text []byte
	must(t, s.scan(&pebble.IterOptions{}, func(key, value []byte) error {
		text = fmt.Appendf(text, "%q %#q\n", key, value)
		return nil
	}))
	golden.Compare(t, "store.golden", text)
}

//tier:race Its goroutines share state.
