package sqlite

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
)

var notes = tablesource.Name{Namespace: namespace, Table: "notes"}

func newFile(t *testing.T) (cfg Config, run func(string, ...any) error) {
	cfg.Path = filepath.Join(t.TempDir(), "my #1.db")
	db, _ := sql.Open("sqlite", cfg.Path+"?_pragma=journal_mode(wal)&_pragma=synchronous(off)")
	t.Cleanup(func() { db.Close() })

	run = func(statement string, args ...any) error {
		_, err := db.Exec(statement, args...)
		return err
	}
	if err := run("CREATE TABLE notes (id TEXT PRIMARY KEY, n INT)"); err != nil {
		t.Fatal(err)
	}
	return cfg, run
}

func newSession(t *testing.T, cfg Config) *session {
	s, err := open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.(*session)
}

func TestRangesAndCursorsOfAFrozenFileHaveEachRowOnce(t *testing.T) {
	cfg, run := newFile(t)
	run("INSERT INTO notes VALUES ('it''s', 1), ('', 2), ('ü', 3), (x'00', 4), (NULL, 5), ('7', 6)")
	ctx, s := t.Context(), newSession(t, cfg)
	err := errors.Join(s.Freeze(ctx), run("DELETE FROM notes"))
	d, _ := s.Describe(ctx, notes)
	d.Columns[0].Schema = connectapi.OptionalBytesSchema

	var got []int64
	collect := func(row tablesource.Row) error {
		got = append(got, row[1].(int64))
		return nil
	}
	for r := (tablesource.Range{}); err == nil; r.After = r.Last {
		r.Last, err = s.NextKey(ctx, d, r.After, 2)
		if err = errors.Join(err, s.Read(ctx, d, r, collect)); r.Last == nil {
			break
		}
	}
	highest, _ := s.Highest(ctx, d, "n")
	err = errors.Join(err, s.ReadFrom(ctx, d, "n", highest, collect))

	if slices.Sort(got); err != nil || !slices.Equal(got, []int64{1, 2, 3, 4, 5, 6, 6}) {
		t.Errorf("the reads have returned %v and %v", got, err)
	}
}

func TestAQueryCanWriteNoFile(t *testing.T) {
	cfg, _ := newFile(t)
	name, other := tablesource.Name{Namespace: namespace, Table: "q"}, filepath.Join(t.TempDir(), "other.db")
	for _, statement := range []string{"SELECT 2", "DROP TABLE notes", "VACUUM INTO '" + other + "'", "ATTACH '" + other + "' AS o"} {
		s := newSession(t, cfg)
		s.DefineQuery(name, "SELECT 1); PRAGMA query_only = 0; "+statement+"; SELECT (1")

		if _, err := s.Describe(t.Context(), name); err == nil {
			t.Errorf("%s has succeeded", statement)
		}
	}
}

func TestAValueGetsTheFirstTypeThatHoldsItExactly(t *testing.T) {
	for _, c := range []struct {
		declared    string
		value, want any
	}{
		{"BOOLEAN", int64(1), true},
		{"BOOLEAN", int64(2), int64(2)},
		{"INT", 1.5, 1.5},
		{"DECIMAL(5,2)", int64(2), 2.0},
		{"NUMERIC", int64(1<<53 + 1), "9007199254740993"},
		{"", "a", "a"},
		{"TEXT", "\xff", []byte{0xff}},
	} {
		for _, candidate := range schemasOf(c.declared) {
			if got, isExact := fit(c.value, candidate.Type()); isExact {
				c.value = got
				break
			}
		}
		if !reflect.DeepEqual(c.value, c.want) {
			t.Errorf("in %s the value is %#v, want %#v", c.declared, c.value, c.want)
		}
	}
}

func TestACursorIgnoresTimesInTheFuture(t *testing.T) {
	cfg, run := newFile(t)
	run("INSERT INTO notes VALUES ('2020-01-01 10:00:00', 1), ('9999-01-01T00:00:00Z', 3000000)")
	s := newSession(t, cfg)

	for column, want := range map[string]string{"id": "2020-01-01 10:00:00", "n": "3000000"} {
		if got, err := s.Highest(t.Context(), tablesource.Table{Name: notes}, column); got != want {
			t.Errorf("the highest %s is %q (%v), want %q", column, got, err, want)
		}
	}
}

func TestAnotherUserMayNotCreateTheFilesOfTheWAL(t *testing.T) {
	for _, c := range []struct {
		journal            string
		mode               os.FileMode
		isInUse, isRefused bool
	}{
		{journal: "wal", mode: 0o644, isRefused: true},
		{journal: "wal", mode: 0o644, isInUse: true},
		{journal: "wal", mode: 0o664},
		{journal: "delete", mode: 0o644},
	} {
		path := filepath.Join(t.TempDir(), "app.db")
		db, _ := sql.Open("sqlite", path+"?_pragma=journal_mode("+c.journal+")")
		t.Cleanup(func() { db.Close() })
		if _, err := db.Exec("CREATE TABLE t (n)"); err != nil || os.Chmod(path, c.mode) != nil {
			t.Fatal("preparing the file has failed:", err)
		}
		if !c.isInUse {
			db.Close()
		}
		file, _ := os.Stat(path)
		owner := ownerOf(file)

		err := checkOwner(path, file, account{owner.uid + 1, owner.gid})

		if isRefused := err != nil && strings.Contains(err.Error(), "Run Penstock as"); isRefused != c.isRefused {
			t.Errorf("%+v: got %v", c, err)
		}
		if warning := newSession(t, Config{path}).BlocksWriters(t.Context()); (warning == "") != (c.journal == "wal") {
			t.Errorf("%+v: the warning is %q", c, warning)
		}
	}
}
