package delta

import (
	"context"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

type countingStore struct {
	filestore.Store
	reads int
}

func (s *countingStore) Read(ctx context.Context, path string) ([]byte, error) {
	s.reads++
	return s.Store.Read(ctx, path)
}

func TestOnlyRecentCommitsAreCheckedAgain(t *testing.T) {
	folder := filestore.Local(t.TempDir())
	store := &countingStore{Store: folder.Sub(logFolder)}
	l := &tableLog{folder: folder, log: store}
	loadAfter := func(passed time.Duration) *logtables.Version {
		l.chain.grewAt, l.chain.checkedAt, store.reads = l.chain.grewAt.Add(-passed), l.chain.checkedAt.Add(-passed), 0
		v, err := l.Load(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	commitAfter := func(passed time.Duration) {
		next := *loadAfter(passed)
		next.Contents = logtables.NewContents([]iceberg.NestedField{{Name: "id", Type: types.Int64}}, nil)
		if err := l.Commit(t.Context(), &next, logtables.Write); err != nil {
			t.Fatal(err)
		}
	}

	for range 4 {
		commitAfter(5 * time.Minute)
	}
	if store.reads != 4 {
		t.Errorf("a commit after five minutes takes %d reads, want 4", store.reads)
	}

	commitAfter(time.Second)
	if err := filestore.Write(t.Context(), store, commitName(3), []byte(`{"commitInfo":{}}`)); err != nil {
		t.Fatal(err)
	}
	if !loadAfter(5 * time.Minute).LacksCommit {
		t.Error("an overwritten commit is not noticed")
	}
}
