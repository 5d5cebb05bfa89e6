package documents

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// linkPageRows is how many rows of a through table are followed at once, once a query has found more than that.
const linkPageRows = 20_000

// ErrStopped is returned to a [Reader] to end a query early. The reader must be usable afterwards.
var ErrStopped = errors.New("the rest of the rows are not needed")

// readGroups reads the aggregates of a grouped node for some values. It leaves out those that wait for a [GroupRead].
func (b *Builder) readGroups(ctx context.Context, n *node, f *foundRows) error {
	const maxAttempts = 3 // each one repeats the rows of the small groups, and costs a connection

	f.summaries = make(map[tablescan.Tuple]*summary, len(f.wanted)+1)
	f.summaries[""] = new(tally).summarize(n)
	values := slices.Collect(maps.Keys(f.wanted))
	if b.large != nil {
		values = slices.DeleteFunc(values, func(value tablescan.Tuple) (isLarge bool) {
			f.summaries[value], isLarge = b.large.use(n, value, b.origin)
			return isLarge
		})
	}

	for attempt := 1; ; attempt++ {
		scan := b.newGroupScan(n, values)
		scan.stopsAtLarge = b.large != nil && b.large.makeRoom(b.plan, n)
		if err := scan.run(ctx, f.summaries); !errors.Is(err, ErrStopped) {
			for value := range f.wanted {
				b.lacksSummaries = b.lacksSummaries || f.summaries[value] == nil
			}
			return err
		}

		isSuspect := func(value tablescan.Tuple) bool {
			return attempt >= maxAttempts || scan.tallies[value].read > largeGroupRows/2
		}
		values = slices.DeleteFunc(values, func(value tablescan.Tuple) bool {
			return isSuspect(value) && b.large.add(b.plan, n, value, b.origin)
		})
	}
}

// lacksSummary reports whether a row of a node, or a row within it, has a group that waits for its first read.
func (b *Builder) lacksSummary(n *node, r *row) bool {
	if !b.lacksSummaries {
		return false
	}

	for i, child := range n.children {
		f := b.found[child.index]
		isLacking := func(inner *row) bool { return b.lacksSummary(child, inner) }
		if child.isGrouped && f.summaries[r.links[i]] == nil || slices.ContainsFunc(f.rowsFor(child, r.links[i]), isLacking) {
			return true
		}
	}
	return false
}

// groupScan streams the rows of some groups into their tallies.
type groupScan struct {
	b      *Builder
	top    *node // the grouped node, or its through node
	values []tablescan.Tuple

	stopsAtLarge bool // with ErrStopped, once a group has more than largeGroupRows

	tallies  map[tablescan.Tuple]*tally
	byFolded map[tablescan.Tuple][]*tally // see node.fold
	bytes    int                          // that the tallies take
	inputs   []input                      // reused
}

func (b *Builder) newGroupScan(top *node, values []tablescan.Tuple) *groupScan {
	s := &groupScan{b: b, top: top, values: values}
	s.tallies, s.byFolded = make(map[tablescan.Tuple]*tally, len(values)), make(map[tablescan.Tuple][]*tally, len(values))
	for _, value := range values {
		t, folded := &tally{}, top.fold(value)
		s.tallies[value], s.byFolded[folded] = t, append(s.byFolded[folded], t)
	}
	return s
}

// run reads the groups, and adds their summaries to a map.
func (s *groupScan) run(ctx context.Context, summaries map[tablescan.Tuple]*summary) error {
	read := s.readRows
	if s.top.isThrough {
		read = s.readThrough
	}
	for _, q := range s.top.queries(s.values) {
		if err := read(ctx, q); err != nil {
			return err
		}
		if s.isFull() {
			return errBatchTooLarge
		}
	}

	for value, t := range s.tallies {
		summaries[value] = t.summarize(s.top)
		s.b.embeddedBytes += summaries[value].size()
	}
	return nil
}

func (s *groupScan) isFull() bool { return s.b.embeddedBytes+s.bytes > maxEmbeddedBytes }

// talliesOf returns the groups of a row with a value. If the parents are unique, two spellings among them differ in their
// collation, so the row belongs only to its own.
func (s *groupScan) talliesOf(value tablescan.Tuple) []*tally {
	all := s.byFolded[s.top.fold(value)]
	if len(all) > 1 && s.tallies[value] != nil && s.top.parent.table.areUnique(s.top.parentColumns) {
		return []*tally{s.tallies[value]}
	}
	return all
}

// eachRow calls each with the rows of a query that the rules keep, and with their groups.
func (s *groupScan) eachRow(ctx context.Context, q Query, each func(*row, []*tally) error) error {
	b, n := s.b, s.top
	isWanted := n.matcher(q.Values)
	return b.reader.Read(ctx, q, func(source *sourcedb.Row) error {
		value := b.texts.tupleOf(n, n.columns, source)
		if !isWanted(value) {
			return nil
		}

		tallies := s.talliesOf(value)
		for _, t := range tallies {
			if t.read++; t.read > largeGroupRows && s.stopsAtLarge {
				return ErrStopped
			}
		}
		if s.isFull() {
			return nil
		}
		if matches, err := b.projections[n.index].Matches(source); !matches {
			return err
		}

		r, err := b.newRow(n, source)
		if err != nil {
			return err
		}
		return each(r, tallies)
	})
}

func (s *groupScan) add(p pair, tallies []*tally) error {
	n := s.top.leaf()
	s.inputs = n.appendInputs(s.inputs[:0], p.row)
	for _, t := range tallies {
		before := t.size()
		if err := t.add(n, p, s.inputs, s.b.plan.Spec.Limit); err != nil {
			return err
		}
		s.bytes += t.size() - before
	}
	return nil
}

func (s *groupScan) readRows(ctx context.Context, q Query) error {
	return s.eachRow(ctx, q, func(r *row, tallies []*tally) error { return s.add(pair{row: r}, tallies) })
}

// readThrough reads the rows of a through table, and those that they lead to. A connection runs one query at a time, so the
// former have to be kept. If they are many, they are read in pages, which costs a query for each bound.
func (s *groupScan) readThrough(ctx context.Context, q Query) (err error) {
	for b := s.b; ; {
		limit := linkPageRows
		if b.pagesLinks {
			limit = maxEmbeddedBytes / rowOverhead // a table without a key has no pages
			if q.Last, err = b.reader.NextBound(ctx, q, linkPageRows); err != nil {
				return err
			}
		}

		var links []*row
		var groups [][]*tally // for each link
		err = s.eachRow(ctx, q, func(link *row, tallies []*tally) error {
			if len(links) <= limit {
				links, groups = append(links, link), append(groups, tallies)
			}
			return nil
		})
		switch {
		case err != nil:
			return err
		case len(links) > limit && b.pagesLinks:
			return errBatchTooLarge
		case len(links) > limit:
			b.pagesLinks = true
			continue
		}

		if err := s.follow(ctx, links, groups); err != nil || q.Last == nil {
			return err
		}
		q.After = q.Last
	}
}

// follow adds the rows that some links lead to. If they take too much memory, it follows fewer links at once.
func (s *groupScan) follow(ctx context.Context, links []*row, groups [][]*tally) error {
	b, n, before := s.b, s.top.leaf(), s.b.embeddedBytes
	f := newFoundRows(links, 0)
	_, err := b.readRows(ctx, n, f)
	b.embeddedBytes = before
	if half := len(links) / 2; errors.Is(err, errBatchTooLarge) && half > 0 {
		if err := s.follow(ctx, links[:half], groups[:half]); err != nil {
			return err
		}
		return s.follow(ctx, links[half:], groups[half:])
	} else if err != nil {
		return err
	}

	for i, link := range links {
		for _, r := range f.rowsFor(n, link.links[0]) {
			if s.isFull() {
				return errBatchTooLarge
			}
			if err := s.add(pair{link, r}, groups[i]); err != nil {
				return err
			}
		}
	}
	return nil
}
