package documents

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/rules"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

const (
	batchRoots    = 2000 // that are joined at once
	valuesInQuery = 5000

	// These bound the memory of rows, each with rowOverhead. A batch that needs more is divided.
	maxRootBytes     = 4 << 20
	maxEmbeddedBytes = 24 << 20
	rowOverhead      = 160
)

// Reader reads the tables of a source as they are now.
type Reader interface {
	// Read calls each with the rows of a query. It may pass other rows too.
	Read(ctx context.Context, q Query, each func(*rules.Row) error) error

	// NextBound returns the key that is so many rows after q.After, or nil if there are fewer, or if the table has no key.
	NextBound(ctx context.Context, q Query, rows int) ([]string, error)
}

// Query selects the rows that have one of some tuples in some columns.
type Query struct {
	Columns
	Values []tablescan.Tuple

	After, Last []string // limit the key; nil is no bound
}

// Definition returns a table whose key is the columns, and that has no others.
func (c Columns) Definition() *tablestream.Definition {
	d := &tablestream.Definition{Name: c.Table.Name}
	for i, column := range c.Indexes {
		d.Columns, d.Key = append(d.Columns, c.Table.Columns[column].Column), append(d.Key, i)
	}
	return d
}

// newQuery leaves out the values that the columns can't have, such as a number that is too large.
func newQuery(c Columns, values []tablescan.Tuple) Query {
	q, d := Query{Columns: c, Values: make([]tablescan.Tuple, 0, len(values))}, c.Definition()
	for _, value := range values {
		if _, isValid := tablescan.EncodeKey(d, value); isValid {
			q.Values = append(q.Values, value)
		}
	}
	return q
}

// Emit is called with the encoded key and content of each document that was read. The content is nil if no document has that
// key. Both are valid only during the call.
type Emit func(key, document []byte) error

// Builder reads documents. It is not safe for concurrent use.
type Builder struct {
	// OnTooLarge is called with the key of each document that is left out because of its size. It may be nil.
	OnTooLarge func(key string)

	plan        *Plan
	reader      Reader
	projections []*rules.Projection // for each node

	roots     []root
	rootBytes int
	batchSize int // is below batchRoots after a batch has needed too much memory

	found         []foundRows // for each node
	embeddedBytes int

	texts    texts
	document []byte
}

// row is what a document needs of a row.
type row struct {
	fields []byte            // its encoded outputs
	value  tablescan.Tuple   // of its own join columns
	links  []tablescan.Tuple // for each child of its node; empty if it has a null
	order  []orderValue
}

type root struct {
	*row // nil if the rules leave it out
	key  []byte
}

// foundRows are the rows of a node that a batch needs.
type foundRows struct {
	wanted  map[tablescan.Tuple]bool
	byValue map[tablescan.Tuple][]*row // see node.fold
}

// NewBuilder returns a builder that has no roots.
func (p *Plan) NewBuilder(reader Reader) *Builder {
	b := &Builder{plan: p, reader: reader, batchSize: batchRoots, found: make([]foundRows, len(p.nodes))}
	for _, n := range p.nodes {
		b.projections = append(b.projections, p.rules.PlanAlone(&n.table.Table).Projections[0])
	}
	return b
}

// Add adds a row of the root to those whose documents Flush reads.
func (b *Builder) Add(source *rules.Row) (err error) {
	var r root
	if r.key, err = b.projections[0].AppendKey(nil, source); err != nil {
		return err
	}
	if b.projections[0].Matches(source) {
		if r.row, err = b.newRow(b.plan.nodes[0], source); err != nil {
			return err
		}
		b.rootBytes += len(r.fields)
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
			b.noteTooLarge(batch[0])
			batch[0].row = nil
		case err != nil:
			return err
		case b.embeddedBytes < maxEmbeddedBytes/4:
			b.batchSize = min(2*b.batchSize, batchRoots)
		}

		for _, r := range batch {
			if err := emit(r.key, b.encode(r)); err != nil {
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
	err := b.reader.Read(ctx, q, func(source *rules.Row) error {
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

	var source rules.Row
	for _, field := range fields {
		source.Data = append(source.Data, field...)
		source.Ends = append(source.Ends, len(source.Data))
	}
	projected, err := b.projections[0].AppendKey(nil, &source)
	b.roots = append(b.roots, root{key: projected})
	return err
}

func (b *Builder) newRow(n *node, source *rules.Row) (_ *row, err error) {
	if b.document, err = b.projections[n.index].AppendColumns(b.document[:0], source, n.outputs); err != nil {
		return nil, err
	}

	r := &row{fields: bytes.Clone(b.document), links: make([]tablescan.Tuple, len(n.children))}
	for i, child := range n.children {
		r.links[i] = b.texts.tupleOf(n, child.parentColumns, source)
	}
	if len(n.order) > 0 {
		r.order = make([]orderValue, len(n.order))
	}
	for i, o := range n.order {
		r.order[i] = orderValueOf(n.types[o.column], b.texts.of(n, o.column, source))
	}
	return r, nil
}

// readBatch reads all rows that some roots embed.
func (b *Builder) readBatch(ctx context.Context, roots []root) error {
	clear(b.found)
	b.embeddedBytes = 0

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
		f := foundRows{wanted: make(map[tablescan.Tuple]bool, len(rows)), byValue: make(map[tablescan.Tuple][]*row, len(rows))}
		for _, r := range rows {
			if value := r.links[i]; value != "" {
				f.wanted[value] = true
			}
		}
		b.found[child.index] = f

		embedded, err := b.readRows(ctx, child, f)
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
	values := slices.Collect(maps.Keys(f.wanted))
	size := valuesInQuery
	if n.ignoresCase { // two queries could find the same row
		size = max(len(values), 1)
	}

	for some := range slices.Chunk(values, size) {
		q := newQuery(Columns{n.table, n.columns}, some)
		if len(q.Values) == 0 {
			continue
		}

		isWanted := n.matcher(q.Values)
		err := b.reader.Read(ctx, q, func(source *rules.Row) error {
			value := b.texts.tupleOf(n, n.columns, source)
			if b.embeddedBytes > maxEmbeddedBytes || !isWanted(value) || !b.projections[n.index].Matches(source) {
				return nil
			}
			r, err := b.newRow(n, source)
			if err != nil {
				return err
			}

			folded := n.fold(value)
			r.value, b.embeddedBytes = value, b.embeddedBytes+len(r.fields)+rowOverhead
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

// fold returns the same tuple for values that the join of a node may take to be equal.
func (n *node) fold(value tablescan.Tuple) tablescan.Tuple {
	if n.ignoresCase {
		return value.Fold()
	}
	return value
}

// matcher returns a function that reports whether a value is among some in the join of a node.
func (n *node) matcher(values []tablescan.Tuple) func(tablescan.Tuple) bool {
	set := make(map[tablescan.Tuple]bool, len(values))
	for _, value := range values {
		set[n.fold(value)] = true
	}
	return func(value tablescan.Tuple) bool { return set[n.fold(value)] }
}

// rowsFor returns the rows of a node that belong to a value of its parent. Since a collation may tell apart what fold does not,
// the exact spelling is preferred.
func (b *Builder) rowsFor(n *node, value tablescan.Tuple) []*row {
	f := b.found[n.index]
	rows := f.byValue[n.fold(value)]
	if !n.ignoresCase {
		return rows
	}

	if n.isMany {
		return slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return r.value != value && f.wanted[r.value] })
	}
	if i := slices.IndexFunc(rows, func(r *row) bool { return r.value == value }); i >= 0 {
		return rows[i : i+1]
	}
	return rows
}

// encode returns the document of a root, or nil.
func (b *Builder) encode(r root) []byte {
	if r.row == nil {
		return nil
	}
	if b.document = b.appendObject(b.document[:0], b.plan.nodes[0], r.row); len(b.document) > b.plan.Spec.MaxBytes {
		b.noteTooLarge(r)
		return nil
	}
	return b.document
}

func (b *Builder) noteTooLarge(r root) {
	if b.OnTooLarge == nil {
		return
	}

	var parts []string
	in := connectapi.NewReader(r.key)
	for _, f := range b.plan.Definition.KeySchema().Fields() {
		parts = append(parts, f.Name+"="+string(tablescan.AppendValue(nil, table.TypeOf(f.Schema), in.Value(f.Schema))))
	}
	b.OnTooLarge(strings.Join(parts, ", "))
}

// appendObject appends a row with all that it embeds. It gives up once the document is too large.
func (b *Builder) appendObject(dst []byte, n *node, r *row) []byte {
	dst = append(dst, r.fields...)
	for i, child := range n.children {
		switch rows := b.rowsFor(child, r.links[i]); {
		case child.isMany:
			dst = b.appendArray(dst, child, rows)
		case len(rows) == 0:
			dst = connectapi.AppendNull(dst)
		default:
			dst = b.appendObject(connectapi.AppendNotNull(dst), child, rows[0])
		}
	}
	return dst
}

func (b *Builder) appendArray(dst []byte, n *node, rows []*row) []byte {
	if n.isThrough {
		n, rows = n.children[0], b.rowsThrough(n, rows)
	} else {
		slices.SortFunc(rows, func(x, y *row) int { return cmp.Or(compareOrder(n.order, x, y), compareContent(x, y)) })
	}

	if len(rows) > 0 {
		dst = connectapi.AppendBlock(dst, len(rows))
	}
	for _, r := range rows {
		if dst = b.appendObject(dst, n, r); len(dst) > b.plan.Spec.MaxBytes {
			break
		}
	}
	return connectapi.AppendEnd(dst)
}

// rowsThrough returns the rows that those of a through table lead to, in their order.
func (b *Builder) rowsThrough(through *node, links []*row) (rows []*row) {
	type pair struct{ link, row *row }
	var pairs []pair
	n := through.children[0]
	for _, link := range links {
		for _, r := range b.rowsFor(n, link.links[0]) {
			if len(pairs) <= b.plan.Spec.MaxBytes { // each takes a byte at least
				pairs = append(pairs, pair{link, r})
			}
		}
	}

	slices.SortFunc(pairs, func(x, y pair) int {
		byLink, linkRank := firstDifference(through.order, x.link, y.link)
		byRow, rowRank := firstDifference(n.order, x.row, y.row)
		if byLink != 0 && (byRow == 0 || linkRank < rowRank) {
			return byLink
		}
		return cmp.Or(byRow, compareContent(x.row, y.row))
	})
	for _, p := range pairs {
		rows = append(rows, p.row)
	}
	return rows
}

// orderValue is a value by which rows are sorted. Null is lowest, and texts are compared by their bytes.
type orderValue struct {
	isSet  bool
	number float64
	text   string
}

func orderValueOf(t *table.Type, text []byte) orderValue {
	v := orderValue{isSet: text != nil}
	switch {
	case t.Kind.IsNumber():
		// Numbers that have the same double have as many digits, with rare exceptions.
		if v.number, _ = strconv.ParseFloat(string(text), 64); v.number >= 1<<53 || v.number <= -1<<53 || t.Kind == table.Decimal {
			v.text = string(text)
		}
	case t.Kind == table.Instant:
		v.text = string(bytes.TrimSuffix(text, []byte("Z"))) // it would sort after a fraction
	default:
		v.text = string(text)
	}
	return v
}

func (v orderValue) compare(other orderValue) int {
	switch {
	case v.isSet != other.isSet && v.isSet:
		return 1
	case v.isSet != other.isSet:
		return -1
	case v.number < 0:
		return cmp.Or(cmp.Compare(v.number, other.number), cmp.Compare(other.text, v.text))
	}
	return cmp.Or(cmp.Compare(v.number, other.number), cmp.Compare(v.text, other.text))
}

// firstDifference compares two rows, and returns the rank of the column that decides.
func firstDifference(order []orderColumn, x, y *row) (result, rank int) {
	for i, o := range order {
		if result = x.order[i].compare(y.order[i]); result != 0 && o.isDescending {
			return -result, o.rank
		} else if result != 0 {
			return result, o.rank
		}
	}
	return 0, 0
}

func compareOrder(order []orderColumn, x, y *row) int {
	result, _ := firstDifference(order, x, y)
	return result
}

// compareContent orders the rows of a table without a key, so that a document is the same whenever it is read.
func compareContent(x, y *row) int {
	return cmp.Or(bytes.Compare(x.fields, y.fields), slices.Compare(x.links, y.links))
}

// texts makes the canonical texts of values, in memory that it reuses.
type texts struct {
	text, tuple []byte
}

// of returns the text of a column, or nil for null. It is valid until the next call.
func (t *texts) of(n *node, column int, source *rules.Row) []byte {
	in := connectapi.NewReader(source.Value(column))
	v := in.Value(n.types[column].Schema)
	if v.IsNull() {
		return nil
	}
	if t.text == nil {
		t.text = []byte{}
	}
	t.text = tablescan.AppendValue(t.text[:0], n.types[column], v)
	return t.text
}

// tupleOf returns the values of some columns, or "" if one is null.
func (t *texts) tupleOf(n *node, columns []int, source *rules.Row) tablescan.Tuple {
	t.tuple = t.tuple[:0]
	for _, column := range columns {
		text := t.of(n, column, source)
		if text == nil {
			return ""
		}
		t.tuple = connectapi.AppendBlob(t.tuple, text)
	}
	return tablescan.Tuple(t.tuple)
}
