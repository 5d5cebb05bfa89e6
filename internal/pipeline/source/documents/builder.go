package documents

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

const (
	batchRoots    = 2000 // that are joined at once
	valuesInQuery = 5000

	// These bound the memory of rows, each with rowOverhead. A batch that needs more is divided.
	maxRootBytes     = 4 << 20
	maxEmbeddedBytes = 24 << 20
	rowOverhead      = 160
)

// Emit is called with the encoded key and content of each document that was read. The content is nil if no document has that
// key. Both are valid only during the call.
type Emit func(key, document []byte) error

// Builder reads documents. It is not safe for concurrent use.
type Builder struct {
	LeftOut *LeftOut // learns which documents are too large; may be nil

	plan        *Plan
	reader      Reader
	projections []*rules.Projection // for each node

	roots     []root
	rootBytes int
	batchSize int // is below batchRoots after a batch has needed too much memory

	found          []foundRows // for each node
	embeddedBytes  int
	lacksSummaries bool // some group of the batch has none yet

	// These are set while a queue uses the builder. Other builders read all groups themselves.
	large    *largeGroups
	origin   origin
	deferred []tablescan.Tuple // the keys of the documents that wait for a summary

	pagesLinks bool // see groupScan.readThrough

	texts         texts
	document      []byte
	hasLargeField bool // the document has a list or an array that was too large to be encoded

	// These are for originals.go, and belong to the present document.
	originals         tablestream.Originals
	place             place             // of the row that is being appended
	embeddedOriginals map[string][]byte // by their places
	lossyColumns      []int             // that have one of those
}

// row is what a document needs of a row.
type row struct {
	fields []byte            // its encoded outputs
	value  tablescan.Tuple   // of its own join columns
	links  []tablescan.Tuple // for each child of its node; empty if it has a null
	order  []orderValue

	originals tablestream.Originals // of the values that its fields do not hold
}

type root struct {
	*row       // nil if the rules leave it out
	key        []byte
	isTooLarge bool // for its embedded rows to be read
}

// foundRows are the rows of a node that a batch needs.
type foundRows struct {
	wanted  map[tablescan.Tuple]bool
	byValue map[tablescan.Tuple][]*row // see node.fold

	summaries map[tablescan.Tuple]*summary // of a grouped node, which has no rows; nil for a group that has none yet
}

// newFoundRows returns those that some rows want of their node's child with an index.
func newFoundRows(rows []*row, child int) foundRows {
	f := foundRows{wanted: make(map[tablescan.Tuple]bool, len(rows)), byValue: make(map[tablescan.Tuple][]*row, len(rows))}
	for _, r := range rows {
		if value := r.links[child]; value != "" {
			f.wanted[value] = true
		}
	}
	return f
}

// NewBuilder returns a builder that has no roots.
func (p *Plan) NewBuilder(reader Reader) *Builder {
	b := &Builder{plan: p, reader: reader, batchSize: batchRoots, found: make([]foundRows, len(p.nodes))}
	for _, n := range p.nodes {
		b.projections = append(b.projections, p.rules.ApplyAlone(&n.table.Table).Projections[0])
	}
	return b
}

// Add adds a row of the root to those whose documents Flush reads.
func (b *Builder) Add(source *sourcedb.Row) (err error) {
	var r root
	if r.key, err = b.projections[0].AppendKey(nil, source); err != nil {
		return err
	}
	matches, err := b.projections[0].Matches(source)
	if err != nil {
		return err
	}
	if matches {
		if r.row, err = b.newRow(b.plan.nodes[0], source); err != nil {
			return err
		}
		b.rootBytes += len(r.fields)
		if b.large != nil { // the document may be deferred
			r.value = b.texts.tupleOf(b.plan.nodes[0], b.plan.nodes[0].columns, source)
		}
	}
	b.roots, b.rootBytes = append(b.roots, r), b.rootBytes+rowOverhead
	return nil
}

// IsFull reports whether Flush should be called before more roots are added.
func (b *Builder) IsFull() bool {
	return len(b.roots) >= batchRoots || b.rootBytes >= maxRootBytes
}

func (b *Builder) dropRoots() {
	clear(b.roots)
	b.roots, b.rootBytes = b.roots[:0], 0
}

var errBatchTooLarge = errors.New("the rows of a batch take too much memory")

// Flush emits the documents of the roots that were added, in their order.
func (b *Builder) Flush(ctx context.Context, emit Emit) error {
	defer b.dropRoots()
	defer clear(b.found)

	for roots := b.roots; len(roots) > 0; {
		batch := roots[:min(b.batchSize, len(roots))]
		err := b.readBatch(ctx, batch)
		isTooLarge := errors.Is(err, errBatchTooLarge)
		switch {
		case isTooLarge && len(batch) > 1:
			b.batchSize = max(len(batch)/4, 1)
			continue
		case isTooLarge:
			batch[0].isTooLarge = true
		case err != nil:
			return err
		case b.embeddedBytes < maxEmbeddedBytes/4:
			b.batchSize = min(2*b.batchSize, batchRoots)
		}

		for _, r := range batch {
			if r.row != nil && !r.isTooLarge && b.lacksSummary(b.plan.nodes[0], r.row) {
				b.deferred = append(b.deferred, r.value)
			} else if err := emit(r.key, b.encode(r)); err != nil {
				return err
			}
		}
		roots = roots[len(batch):]
	}
	return nil
}

// Refresh emits the document for each of some keys of the root table, or nil.
func (b *Builder) Refresh(ctx context.Context, keys []tablescan.Tuple, emit Emit) error {
	n := b.plan.nodes[0]
	q := newQuery(Columns{n.table, n.columns}, keys)
	if len(q.Values) == 0 {
		return nil
	}
	isMissing := make(map[tablescan.Tuple]bool, len(q.Values))
	for _, key := range q.Values {
		isMissing[key] = true
	}

	defer b.dropRoots()
	isTooLarge := false
	err := b.reader.Read(ctx, q, func(source *sourcedb.Row) error {
		key := b.texts.tupleOf(n, n.columns, source)
		if isTooLarge = b.rootBytes >= maxRootBytes; isTooLarge || !isMissing[key] {
			return nil // an error might cost the reader its connection
		}
		delete(isMissing, key)
		return b.Add(source)
	})
	if err != nil {
		return err
	}

	if half := len(keys) / 2; isTooLarge && half > 0 {
		b.dropRoots()
		if err := b.Refresh(ctx, keys[:half], emit); err != nil {
			return err
		}
		return b.Refresh(ctx, keys[half:], emit)
	}

	for _, key := range q.Values {
		if isMissing[key] {
			if err := b.addMissing(q.Columns, key); err != nil {
				return err
			}
		}
	}
	return b.Flush(ctx, emit)
}

// addMissing adds a root for a valid key that no row has.
func (b *Builder) addMissing(c Columns, key tablescan.Tuple) error {
	encoded, _ := tablescan.EncodeKey(c.Definition(), key)
	in, fields := connectapi.NewReader(encoded), make([][]byte, len(c.Table.Columns))
	for _, column := range c.Indexes {
		start := in.Offset()
		in.Skip(c.Table.Columns[column].Schema.Schema)
		fields[column] = encoded[start:in.Offset()]
	}

	var source sourcedb.Row
	for _, field := range fields {
		source.Data = append(source.Data, field...)
		source.Ends = append(source.Ends, len(source.Data))
	}
	projected, err := b.projections[0].AppendKey(nil, &source)
	b.roots = append(b.roots, root{key: projected})
	return err
}

func (b *Builder) newRow(n *node, source *sourcedb.Row) (_ *row, err error) {
	if b.document, err = b.projections[n.index].AppendColumns(b.document[:0], source, n.outputs); err != nil {
		return nil, err
	}

	r := &row{fields: bytes.Clone(b.document), links: make([]tablescan.Tuple, len(n.children))}
	r.originals = lostOriginals(b.projections[n.index], source, n.outputs)
	for i, child := range n.children {
		r.links[i] = b.texts.tupleOf(n, child.parentColumns, source)
	}
	if len(n.order) == 0 || n.isGrouped && !n.leaf().hasList() {
		return r, nil
	}

	r.order = make([]orderValue, len(n.order))
	for i, o := range n.order {
		r.order[i] = orderValueOf(n.types[o.column], b.texts.of(n, o.column, source))
	}
	return r, nil
}

// readBatch reads all rows that some roots embed.
func (b *Builder) readBatch(ctx context.Context, roots []root) error {
	clear(b.found)
	b.embeddedBytes, b.lacksSummaries = 0, false

	var rows []*row
	for _, r := range roots {
		if r.row != nil {
			rows = append(rows, r.row)
		}
	}
	return b.readChildren(ctx, b.plan.nodes[0], rows)
}

func (b *Builder) readChildren(ctx context.Context, n *node, rows []*row) error {
	for i, child := range n.children {
		b.found[child.index] = newFoundRows(rows, i)
		if child.isGrouped {
			if err := b.readGroups(ctx, child, &b.found[child.index]); err != nil {
				return err
			}
			continue
		}

		embedded, err := b.readRows(ctx, child, b.found[child.index])
		if err != nil {
			return err
		}
		if err := b.readChildren(ctx, child, embedded); err != nil {
			return err
		}
	}
	return nil
}

// readRows reads the rows of a node that are wanted, and returns all of them.
func (b *Builder) readRows(ctx context.Context, n *node, f foundRows) (all []*row, _ error) {
	for _, q := range n.queries(slices.Collect(maps.Keys(f.wanted))) {
		isWanted := n.matcher(q.Values)
		err := b.reader.Read(ctx, q, func(source *sourcedb.Row) error {
			value := b.texts.tupleOf(n, n.columns, source)
			if b.embeddedBytes > maxEmbeddedBytes || !isWanted(value) {
				return nil
			}
			if matches, err := b.projections[n.index].Matches(source); !matches {
				return err
			}
			r, err := b.newRow(n, source)
			if err != nil {
				return err
			}

			folded := n.fold(value)
			r.value, b.embeddedBytes = value, b.embeddedBytes+len(r.fields)+len(r.originals)+rowOverhead
			f.byValue[folded], all = append(f.byValue[folded], r), append(all, r)
			return nil
		})
		if err != nil {
			return nil, err
		}
		if b.embeddedBytes > maxEmbeddedBytes {
			return nil, errBatchTooLarge
		}
	}
	return all, nil
}

// queries returns the queries for the rows of a node that have some values.
func (n *node) queries(values []tablescan.Tuple) (queries []Query) {
	values = n.spellings(values)
	size := valuesInQuery
	if !n.isExact() { // two queries could find the same row
		size = max(len(values), 1)
	}

	for some := range slices.Chunk(values, size) {
		if q := newQuery(Columns{n.table, n.columns}, some); len(q.Values) > 0 {
			queries = append(queries, q)
		}
	}
	return queries
}

// isExact reports whether the join of a node takes only the same texts to be equal.
func (n *node) isExact() bool { return !n.ignoresCase && !n.ignoresPadding }

// fold returns the same tuple for values that the join of a node may take to be equal.
func (n *node) fold(value tablescan.Tuple) tablescan.Tuple {
	switch {
	case n.ignoresCase:
		return value.Fold()
	case n.ignoresPadding:
		return trimmed(value)
	}
	return value
}

// spellings returns the values that a join has to look up. A CHAR has trailing spaces that the VARCHAR it joins lacks.
func (n *node) spellings(values []tablescan.Tuple) []tablescan.Tuple {
	if !n.ignoresPadding {
		return values
	}
	all := slices.Clone(values)
	for _, value := range values {
		if short := trimmed(value); short != value {
			all = append(all, short)
		}
	}
	return all
}

func trimmed(value tablescan.Tuple) tablescan.Tuple {
	texts := value.Texts()
	for i, text := range texts {
		texts[i] = bytes.TrimRightFunc(text, func(r rune) bool { return r == ' ' })
	}
	return tablescan.TupleOf(texts...)
}

// matcher returns a function that reports whether a value is among some in the join of a node.
func (n *node) matcher(values []tablescan.Tuple) func(tablescan.Tuple) bool {
	set := make(map[tablescan.Tuple]bool, len(values))
	for _, value := range values {
		set[n.fold(value)] = true
	}
	return func(value tablescan.Tuple) bool { return set[n.fold(value)] }
}
