package source

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// findKey returns the place of the nth row of a range, or with 0 that of the table's last row. It returns nil if there is none.
func (s *scanSession) findKey(ctx context.Context, keys *tablescan.Range, n int) (*int64, error) {
	read := sourcedb.TableRead{Range: keys}
	switch {
	case keys == nil || n < 0:
		return nil, fmt.Errorf("the request for key %d needs a range, and a count that is not negative", n)
	case s.plan != nil:
		s.aimAtRoot(&read)
	case len(s.members) == 1:
		s.aimAtMember(&read, &s.members[0])
	}
	if read.RangeColumn == "" {
		return nil, sourcedb.ErrNoRanges
	}

	type findFunc = func(context.Context) (sourcedb.Bound, error)
	find, err := onStream(ctx, s, atOnce, func(_ context.Context, log Log, _ *tableStream) (findFunc, error) {
		return log.PrepareKeySearch(read, n)
	})
	if err != nil {
		return nil, err
	}

	key, err := find(ctx)
	if len(key) == 0 || err != nil {
		return nil, err
	}
	return new(tablescan.PlaceOf([]byte(key[0]))), nil
}

// aimAtMember completes a request for one of the source tables.
func (s *scanSession) aimAtMember(read *sourcedb.TableRead, m *tableread.Member) {
	read.Table, read.Number = sourcedb.IDOf(m.Name), m.Number
	s.nameSources(read, func(i int) string {
		if column := m.Projection.SourceOf(i); column >= 0 {
			return m.Columns[column].Name
		}
		return ""
	})
}

// aimAtRoot completes a request for the root of the documents.
func (s *scanSession) aimAtRoot(read *sourcedb.TableRead) {
	root := s.plan.Root()
	read.Table, read.Number = sourcedb.IDOf(root.Name), root.Number
	s.nameSources(read, s.plan.SourceOf)
}

func (s *scanSession) nameSources(read *sourcedb.TableRead, sourceOf func(column int) string) {
	read.Sources = make([]string, len(s.definition.Columns))
	for i := range read.Sources {
		read.Sources[i] = sourceOf(i)
	}
	if tablescan.CanHaveRanges(s.definition) {
		read.RangeColumn = read.Sources[s.definition.Key[0]]
	}
}
