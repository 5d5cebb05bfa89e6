package erasure

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
)

// keySearch is what scans of a table have found of some keys.
type keySearch struct {
	*Table
	place    erasures.Place
	matchers []*matcher
	op       int // the position of _op in a history

	hasEnded func(*tablescan.Row, relation) bool // reports whether a related row is a past one

	past, current, unknown, similar int64
}

// Survey returns what the table has of some keys.
func (t *Table) Survey(ctx context.Context, place erasures.Place) (erasures.Finding, error) {
	s, err := t.search(ctx, place)
	if err != nil {
		return erasures.Finding{}, err
	}

	var traces replica.Traces
	if lake := t.Target.Rewriter; lake != nil {
		traces, err = lake.FindTraces(ctx, s.traceSelection())
	}

	finding := erasures.Finding{
		Rows:    s.past,
		Files:   traces.Files,
		Tags:    traces.Tags,
		Problem: s.problem(traces),
		Unseen:  s.unseenKeys(),

		SimilarRows: s.similar,
	}

	// While a key has a current row, Forget purges no versions. So the user is only told of them if there is none.
	if s.current == 0 {
		finding.Versions = traces.Versions
	}
	return finding, err
}

// Forget removes the past of some keys, as far as it can. [Table.Survey] says what is left.
func (t *Table) Forget(ctx context.Context, place erasures.Place) error {
	s, err := t.search(ctx, place)
	if err != nil || !t.canRemove() {
		return err
	}

	if hasDeadRows := t.Target.Rewriter != nil; s.past > 0 || hasDeadRows {
		if err := t.remove(ctx, s.isPast, s.isTrace); err != nil {
			return err
		}
	}
	if purger := t.Target.Purger; purger != nil && s.current == 0 {
		return purger.Purge(ctx, s.traceSelection())
	}
	return nil
}

func (t *Table) search(ctx context.Context, place erasures.Place) (_ *keySearch, err error) {
	s := &keySearch{Table: t, place: place}
	t.useAll(t.Key)
	for _, match := range place.Matches {
		m := t.newMatcher(match)
		if place.SecretID != "" {
			m.hashed = hashedFields(match)
		}
		s.matchers = append(s.matchers, m)
	}
	if t.Mode == replica.History {
		s.op = t.useRole(replica.RoleOp)
	} else if t.filter, err = s.lookup(); err != nil {
		return nil, err
	}

	switch {
	case t.IsArchived || t.Mode == replica.Mirror:
		s.hasEnded = func(*tablescan.Row, relation) bool { return t.IsArchived }
	case t.Mode == replica.SoftDelete:
		mark := t.useRole(replica.RoleDeleted)
		s.hasEnded = func(row *tablescan.Row, _ relation) bool { return isTrue(row.Text(mark)) }
	default:
		if err := s.findEnds(ctx); err != nil {
			return nil, err
		}
	}

	return s, t.scan(ctx, func(row *tablescan.Row) {
		switch r := s.relationOf(row); {
		case r == unrelated:
		case r == similar:
			s.similar++
		case r == unknown:
			s.unknown++
		case s.hasEnded(row, r):
			s.past++
		default:
			s.current++
		}
	})
}

// lookup returns the filter for keys that are those of the table itself, so that a database can use its index.
// Otherwise it returns nil.
func (s *keySearch) lookup() (*tablescan.Filter, error) {
	if s.IsArchived || len(s.matchers) != 1 || len(s.matchers[0].Path) > 0 || len(s.matchers[0].casts) > 0 {
		return nil, nil
	}

	m := s.matchers[0]

	match := &tablescan.Match{Values: slices.Collect(maps.Keys(m.keys))}
	for _, f := range m.Fields {
		if len(m.positions[f.Name]) != 1 {
			return nil, nil
		}

		// Past rows may have a text in another spelling, or from before a rule hashed it. A lookup would miss them.
		column := s.scanned[m.positions[f.Name][0]]
		if (column.Type.Kind == table.String || len(m.hashed) > 0) && s.Mode != replica.Mirror {
			return nil, nil
		}
		match.Columns = append(match.Columns, column.Name)
	}
	return tablescan.NewFilter(s.definition(), match)
}

// unseenKeys returns the numbers of the keys that no scan has come across, or nil if that is not known.
func (s *keySearch) unseenKeys() (numbers []int) {
	isSeen := make([]bool, s.place.KeyCount)
	for _, m := range s.matchers {
		if !slices.Contains(m.isSeen, true) {
			continue
		}

		// This matcher has only the keys of one shard, and does not know their numbers in the request. So it can't tell which
		// were seen.
		if len(m.Keys) != len(isSeen) {
			return nil
		}
		for i := range isSeen {
			isSeen[i] = isSeen[i] || m.isSeen[i]
		}
	}

	for i := range isSeen {
		if !isSeen[i] {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// traceSelection selects all rows of a lake that may have values of the keys.
func (s *keySearch) traceSelection() *replica.Selection {
	selection := s.selection(s.isRelated, s.isTrace)
	if len(s.matchers) != 1 || len(s.matchers[0].Path) > 0 || len(s.place.Keyless) > 0 || s.place.SecretID != "" {
		// Rows with other keys can have traces of these keys too, so the selection is not narrowed to the keys' values.
		return selection
	}

	m := s.matchers[0]
	selection.Values = map[int][]string{}
	for i, f := range m.Fields {
		if at := m.positions[f.Name]; len(at) == 1 && m.casts[at[0]] == nil && isStoredAsGiven(s.scanned[at[0]]) {
			for key := range m.keys {
				selection.Values[at[0]] = append(selection.Values[at[0]], string(key.Texts()[i]))
			}
		}
	}
	return selection
}

// isStoredAsGiven reports whether the canonical texts of a column can be compared with the bounds of its files.
func isStoredAsGiven(c replica.Column) bool {
	kinds := []table.Kind{table.Int8, table.Int16, table.Int32, table.Int64, table.String}
	return c.NormalForm == "" && slices.Contains(kinds, c.Type.Kind)
}

// findEnds finds out which related rows of a history are past ones. The source may have got a key again since it was
// asked, and that row must keep its values (I1). So a row with the key needs a later delete, and a document that
// embeds it a later version.
func (s *keySearch) findEnds(ctx context.Context) error {
	key := s.useAll(s.Shape.SourceKey)
	keyOf := func(row *tablescan.Row) string { return string(row.AppendKey(nil, key)) }

	var lastTruncation int64
	lastDeletes, lastVersions := map[string]int64{}, map[string]int64{}
	s.hasEnded = func(row *tablescan.Row, r relation) bool {
		number := numberOf(row)
		return number < lastTruncation || number <= lastDeletes[keyOf(row)] || r == embeds && number < lastVersions[keyOf(row)]
	}

	err := s.scan(ctx, func(row *tablescan.Row) {
		switch op, r := string(row.Text(s.op)), s.relationOf(row); {
		case op == opTruncate:
			lastTruncation = max(lastTruncation, numberOf(row))
		case r == hasKey && op == opDelete:
			lastDeletes[keyOf(row)] = max(lastDeletes[keyOf(row)], numberOf(row))
		case r == embeds:
			lastVersions[keyOf(row)] = 0
		}
	})
	if err != nil || len(lastVersions) == 0 {
		return err
	}

	return s.scan(ctx, func(row *tablescan.Row) {
		if last, isRelated := lastVersions[keyOf(row)]; isRelated {
			lastVersions[keyOf(row)] = max(last, numberOf(row))
		}
	})
}

func (s *keySearch) relationOf(row *tablescan.Row) (r relation) {
	if s.Mode == replica.History && string(row.Text(s.op)) == opTruncate {
		return unrelated
	}
	for _, m := range s.matchers {
		r = max(r, m.relationOf(row))
	}
	return r
}

func (s *keySearch) isRelated(row *tablescan.Row) bool { return s.relationOf(row) >= embeds }

func (s *keySearch) isPast(row *tablescan.Row) bool {
	r := s.relationOf(row)
	return r >= embeds && s.hasEnded(row, r)
}

// isTrace reports whether a dead row may have had values of the keys. No reader of the table needs such a row, so a
// doubt is enough. That would not help a history, whose doubtful rows are not dead.
func (s *keySearch) isTrace(row *tablescan.Row) bool {
	return s.relationOf(row) >= unknown || len(s.place.Keyless) > 0 && s.Mode != replica.History
}

// problem returns why the table may keep values of the keys, or "".
func (s *keySearch) problem(traces replica.Traces) string {
	switch {
	case s.current > 0:
		return fmt.Sprintf("%d of its current rows have the keys. Unless the source has got them again, resync the table",
			s.current)
	case s.past > 0 && !s.canRemove():
		return errCannotRemove.Error()
	case s.Shape.SecretID != s.place.SecretID && s.place.SecretID != "":
		return "its keys were not hashed with the present secret, so the rows can't be found. Delete them yourself"
	case len(s.place.Keyless) > 0 && s.Mode != replica.Mirror:
		return fmt.Sprintf("its past documents embed rows without their key in %s, so those can't be found. Remove them with keep",
			strings.Join(s.place.Keyless, " and "))
	case s.unknown > 0:
		return fmt.Sprintf("%d of its rows lack a column of the present key or its hash, since they are older than the key or "+
			"its mask. Check them yourself, or remove them with keep", s.unknown)
	case traces.Unfinished > 0:
		return fmt.Sprintf("%d of its files are unfinished, and can't be read. Run the command again in an hour",
			traces.Unfinished)
	}
	return ""
}
