// Command table-source is a whole source for pipelines. It reads a journal: a file to which an application appends its changes as
// lines of JSON, like shop.jsonl. docs/sources/writing-sources.md explains it.
//
//	go build -o ../../bin/plugins/penstock-connector-journal .
//	../../bin/penstock sync journal://$PWD/shop.jsonl sqlite:///tmp/shop.db --once
package main

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connect-api/tablesource"
)

// Config has the connector's own settings.
type Config struct {
	Path string `connect:"journal.path,required" doc:"The file with the journal."`
}

func main() {
	serve.Main(tablesource.Connector[Config]{
		Info: connectapi.Info{Name: "journal", Version: "0.1.0", Doc: "Reads the tables of a journal file."},
		Endpoints: []connectapi.Endpoint{{
			Schemes:  []string{"journal"},
			Example:  "journal:///var/lib/shop.jsonl",
			Needs:    []string{"path"},
			Settings: map[string]string{"journal.path": "{path}"},
		}},
		Open: open,
	})
}

// session reads a journal. Its methods are never called at the same time, so it has no lock.
type session struct {
	journal     journal
	hasSnapshot bool
}

// The compiler checks the optional interfaces, since the engine would ignore a method with a wrong signature.
var (
	_ tablesource.Splitter = (*session)(nil)
	_ tablesource.Follower = (*session)(nil)
)

func open(_ context.Context, cfg Config) (tablesource.Source, error) {
	s := &session{journal: journal{path: cfg.Path}}
	if err := s.refresh(); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *session) Close() error { return nil }

// refresh reads the new lines of the journal, unless a snapshot must not see them.
func (s *session) refresh() error {
	if s.hasSnapshot {
		return nil
	}
	return s.journal.readNewLines()
}

func (s *session) Tables(context.Context) (names []tablesource.Name, _ error) {
	if err := s.refresh(); err != nil {
		return nil, err
	}
	for _, t := range s.journal.tables {
		names = append(names, t.Name)
	}
	return names, nil
}

func (s *session) Describe(_ context.Context, name tablesource.Name) (tablesource.Table, error) {
	if err := s.refresh(); err != nil {
		return tablesource.Table{}, err
	}
	t, exists := s.journal.tables[name.Table]
	if !exists {
		return tablesource.Table{}, tablesource.ErrChanged
	}
	t.EstimatedRows = int64(len(t.rows))
	return t.Table, nil
}

// keysIn returns the keys of a range in their order. Any fixed order will do, so numbers are compared as texts too.
func (s *session) keysIn(t tablesource.Table, r tablesource.Range) (keys []string, _ error) {
	if err := s.refresh(); err != nil {
		return nil, err
	}
	present := s.journal.tables[t.Name.Table]
	if !present.Equal(t) {
		return nil, tablesource.ErrChanged
	}

	for key := range present.rows {
		if (r.After == nil || key > r.After[0]) && (r.Last == nil || key <= r.Last[0]) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys, nil
}

func (s *session) Read(_ context.Context, t tablesource.Table, r tablesource.Range, emit func(tablesource.Row) error) error {
	keys, err := s.keysIn(t, r)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if err := emit(s.journal.tables[t.Name.Table].rows[key]); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) NextKey(_ context.Context, t tablesource.Table, after tablesource.Key, rows int) (tablesource.Key, error) {
	keys, err := s.keysIn(t, tablesource.Range{After: after})
	if err != nil || len(keys) <= rows {
		return nil, err
	}
	return tablesource.Key{keys[rows-1]}, nil
}

func (s *session) BeginSnapshot(context.Context) (tablesource.Position, error) {
	err := s.refresh()
	s.hasSnapshot = true
	return s.journal.end(), err
}

func (s *session) EndSnapshot(context.Context) error {
	s.hasSnapshot = false
	return nil
}

func (s *session) Changes(_ context.Context, after tablesource.Position) ([]tablesource.Transaction, error) {
	if err := s.refresh(); err != nil {
		return nil, err
	}
	if end := s.journal.end(); after.Log != end.Log || after.Offset > end.Offset {
		return nil, tablesource.ErrPositionLost
	}
	return s.journal.transactions[after.Offset:], nil
}
