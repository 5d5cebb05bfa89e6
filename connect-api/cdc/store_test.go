package cdc_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// document has the field id, and any others.
type document map[string]string

// store is a database of documents that consists only of its log. It is safe for concurrent use.
type store struct {
	collections []string
	onFetch     func(document) error // called when a snapshot reads a document; may be nil

	mu       sync.Mutex
	log      []entry
	appended chan struct{} // closed and replaced when the log grows
}

type entry struct {
	operation  sourcedb.Operation
	collection string
	document   document
}

var errAway = errors.New("the store is away")

func newStore(collections ...string) *store {
	return &store{collections: collections, appended: make(chan struct{})}
}

func (s *store) put(collection string, d document) {
	hasID := func(other document) bool { return other["id"] == d["id"] }
	if slices.ContainsFunc(s.documentsAt(s.end(), collection), hasID) {
		s.append(entry{sourcedb.Update, collection, d})
	} else {
		s.append(entry{sourcedb.Create, collection, d})
	}
}

func (s *store) delete(collection, id string) {
	s.append(entry{sourcedb.Delete, collection, document{"id": id}})
}

func (s *store) append(e entry) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.log = append(s.log, e)
	close(s.appended)
	s.appended = make(chan struct{})
}

func (s *store) read() ([]entry, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log, s.appended
}

func (s *store) end() int {
	log, _ := s.read()
	return len(log)
}

// await returns the entry at a position. If there is none, it waits for one, and returns false.
func (s *store) await(ctx context.Context, position int, patience time.Duration) (_ entry, isThere bool) {
	log, appended := s.read()
	if position < len(log) {
		return log[position], true
	}

	select {
	case <-appended:
	case <-time.After(patience):
	case <-ctx.Done():
	}
	return entry{}, false
}

// documentsAt returns what a collection has at a position of the log, ordered by id.
func (s *store) documentsAt(position int, collection string) []document {
	log, _ := s.read()
	byID := map[string]document{}
	for _, e := range log[:position] {
		switch {
		case e.collection != collection:
		case e.operation == sourcedb.Delete:
			delete(byID, e.document["id"])
		default:
			byID[e.document["id"]] = e.document
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b document) int { return strings.Compare(a["id"], b["id"]) })
}

func (s *store) fetch(d document) error {
	if s.onFetch == nil {
		return nil
	}
	return s.onFetch(d)
}
