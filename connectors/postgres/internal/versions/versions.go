package versions

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Note is what is stored with a version, as JSON. docs/internals/formats/table-stream.md describes it.
type Note struct {
	File       uint32           `json:"file,omitempty"`
	Membership [2]uint32        `json:"membership"` // the OIDs of its publication, and of its place in that
	LastColumn int64            `json:"last_column"`
	Writers    map[int64]uint32 `json:"writers,omitempty"`    // see [server.StoredColumn]
	Indexes    string           `json:"indexes,omitempty"`    // if the key is not the replica identity
	KeyGuards  []uint32         `json:"key_guards,omitempty"` // see [server.Definition]

	// Horizon is the oldest transaction that had not ended at the look. Only a partitioned table has it.
	Horizon uint64 `json:"horizon,omitempty"`

	Partitions map[uint32]string `json:"partitions,omitempty"` // their files and attachments; "" for one that no look has seen
	Leaves     map[uint32]uint32 `json:"leaves,omitempty"`     // see [Catalog]

	Bounds map[uint32]*tablestream.Scope `json:"bounds,omitempty"` // of the partitions, as far as they are known

	// StrayWriter is the last transaction since a look that may have written to a partition outside its Bounds, or 0.
	StrayWriter uint32 `json:"stray_writer,omitempty"`

	// FilledAtBirth has the partitions that no look has seen, and that the transaction which has created them may have written.
	FilledAtBirth []uint32 `json:"filled_at_birth,omitempty"`

	ComputesGenerated bool `json:"computes_generated,omitempty"` // see [server.Definition]

	// Labels is a hash of the labels of the table's enums, of which the one with the OID LastLabel is the newest.
	Labels    uint64 `json:"labels,omitempty"`
	LastLabel uint32 `json:"last_label,omitempty"`

	Composites  map[int64]string `json:"composites,omitempty"`  // see [server.StoredColumn]
	Expressions map[int64]uint32 `json:"expressions,omitempty"` // the same

	JSONArrays []int64 `json:"json_arrays,omitempty"` // the columns in which an array had several dimensions
}

// NoteOf returns the note of a version. It is zero for a table that has none yet.
func NoteOf(v sourcedb.Version) (n Note) {
	_ = json.Unmarshal([]byte(v.Note), &n)
	return n
}

func (n Note) String() string {
	text, _ := json.Marshal(n) // strings and numbers always can be
	return string(text)
}

// Catalog is what one look at the catalog has found of a table.
type Catalog struct {
	Table       *server.Table       // not needed for Settle
	Publication *server.Publication // the same; nil if none sends the table
	Labels      server.Labels       // the same
	Definition  *server.Definition
	Storage     *server.Storage
	Partitions  map[uint32]*server.Storage       // at all levels
	Bounds      map[uint32]server.PartitionBound // not needed for Settle and Fingerprint

	// If the table is published by its leaves, Leaves has the OID of each one's place in the publication. Otherwise it is nil.
	Leaves   map[uint32]uint32
	Seamless map[uint32]publications.Seamless

	// Horizon is that of the look. Intact has the partitions with a new file or attachment for which the look has shown that the
	// stream explains their rows, see [Catalog.ProbePartitions].
	Horizon uint64
	Intact  map[uint32]bool

	Truncation Truncation // the last that the stream has sent; zero if none is known
}

// Truncation is a TRUNCATE in the stream.
type Truncation struct {
	XID        uint32
	IsRefilled bool // its transaction has written rows afterwards
}

// ComputesGenerated reports whether the next version of a table has the generated columns that the stream lacks. mode is
// replica.generated.columns. With auto, a table that is replicated without them keeps its columns: one of them may be made of a
// masked column, and no rule would hide it. known may also be the last version of a table that this one has replaced.
func ComputesGenerated(mode string, known sourcedb.Version, oid uint32, d *server.Definition) bool {
	note := NoteOf(known)
	isReplacement := known.Number != 0 && known.Number != oid // the numbers of its columns say nothing about their age
	wasLeftOut := func(c server.Column) bool {
		return c.Generated != ' ' && (isReplacement || c.Number <= note.LastColumn)
	}
	isKeyGenerated := slices.ContainsFunc(d.Key, func(i int) bool { return d.Columns[i].Generated != ' ' })

	if mode != "auto" {
		return mode == "compute"
	}
	return note.ComputesGenerated || !slices.ContainsFunc(d.Columns, wasLeftOut) || isKeyGenerated && known.Problem != ""
}

// Fingerprint returns a number that changes whenever the table may have another version. It needs no Definition.
func (c *Catalog) Fingerprint() uint64 {
	h := fnv.New64a()
	t := c.Table
	fmt.Fprint(h, t.ID, t.Identity, t.IdentityIndex, c.Storage.Hash(), c.membership(), c.hashLabels(^uint32(0)))
	fmt.Fprint(h, c.Publication != nil && c.Publication.HasGenerated, c.Leaves)
	for _, oid := range slices.Sorted(maps.Keys(c.Partitions)) {
		fmt.Fprint(h, oid, c.Partitions[oid].Hash())
	}
	return h.Sum64()
}

func (c *Catalog) membership() [2]uint32 {
	if c.Publication == nil {
		return [2]uint32{}
	}
	return [2]uint32{c.Publication.OID, c.Publication.AddedAs(c.Table)}
}

// labelsUpTo returns the labels of the table's enums whose OIDs are not above last.
func (c *Catalog) labelsUpTo(last uint32) map[uint32]string {
	labels := map[uint32]string{}
	for _, column := range c.Storage.Columns {
		maps.Copy(labels, c.Labels[column.Enum])
	}
	maps.DeleteFunc(labels, func(oid uint32, _ string) bool { return oid > last })
	return labels
}

func (c *Catalog) hashLabels(last uint32) uint64 {
	labels := c.labelsUpTo(last)
	if len(labels) == 0 {
		return 0
	}

	h := fnv.New64a()
	fmt.Fprintf(h, "%#v", labels)
	return h.Sum64()
}

// key returns the numbers of the columns in the key. With REPLICA IDENTITY FULL any key will do that always holds. Otherwise
// the WAL has only the replica identity of an old row.
func (c *Catalog) key(identity byte) (numbers []int64) {
	d := c.Definition
	key := d.ImmediateKey
	isOutsideIdentity := func(column int) bool { return !slices.Contains(d.IdentityKey, column) }
	if identity != pgoutput.IdentityFull && (!d.HasPrimaryKey || slices.ContainsFunc(key, isOutsideIdentity)) {
		key = d.IdentityKey
	}

	for _, column := range key {
		numbers = append(numbers, d.Columns[column].Number)
	}
	return numbers
}

func (c *Catalog) numberOf(name string) int64 {
	i := slices.IndexFunc(c.Definition.Columns, func(column server.Column) bool { return column.Name == name })
	return c.Definition.Columns[i].Number
}

// isBackfilled reports whether older rows may have got a value when a column was added.
func (c *Catalog) isBackfilled(number int64, before Note) bool {
	column, exists := c.Storage.Columns[number]
	isNewlySent := number <= before.LastColumn
	if !exists || column.HasMissing || isNewlySent || c.Storage.File != before.File {
		return true
	}
	if c.Storage.File != 0 {
		return false
	}

	for oid, partition := range c.Partitions {
		if before.hasOtherFile(oid, partition) { // VACUUM FULL writes a missing value into the rows
			return true
		}
		for _, own := range partition.Columns {
			if own.Name == column.Name && own.HasMissing {
				return true
			}
		}
	}
	return false
}

// MissingValue returns the value that all older rows got when a column was added after the known version. It is zero if they may
// have different ones, or if a rewrite has removed the value from the catalog.
func (c *Catalog) MissingValue(id string, known sourcedb.Version) (shared server.MissingValue) {
	number, _ := strconv.ParseInt(id, 10, 64)
	before := NoteOf(known)
	if c.Storage == nil || len(known.Columns) == 0 || number <= before.LastColumn || c.Storage.File != before.File {
		return shared
	}

	name := c.Storage.Columns[number].Name
	for _, member := range append(slices.Collect(maps.Values(c.Partitions)), c.Storage) {
		if member.File == 0 { // it is partitioned, and has no rows of its own
			continue
		}

		var own server.MissingValue
		for _, column := range member.Columns {
			if column.Name == name {
				own = column.Missing
			}
		}
		if own.Type == 0 || shared.Type != 0 && own != shared {
			return server.MissingValue{}
		}
		shared = own
	}
	return shared
}

// hasOtherFile reports whether a look has seen a partition with another file.
func (n Note) hasOtherFile(oid uint32, partition *server.Storage) bool {
	file, _, isKnown := strings.Cut(n.Partitions[oid], " ")
	return isKnown && file != fmt.Sprint(partition.File)
}

func markOf(partition *server.Storage) string {
	return fmt.Sprint(partition.File, " ", partition.Attachment)
}

// version returns the version for a relation whose columns have these numbers, and whether it has all columns of the key.
func (c *Catalog) version(r *pgoutput.Relation, numbers []int64, known sourcedb.Version) (v sourcedb.Version, hasKey bool) {
	before, knownNumbers := NoteOf(known), numbersOf(known)
	v = sourcedb.Version{ID: sourcedb.TableID{Namespace: r.Schema, Name: r.Name}, Number: r.OID}
	for i, number := range numbers {
		v.Columns = append(v.Columns, sourcedb.ColumnVersion{
			ID:           strconv.FormatInt(number, 10),
			Name:         r.Columns[i].Name,
			IsBackfilled: !slices.Contains(knownNumbers, number) && c.isBackfilled(number, before),
		})
	}

	for _, number := range c.key(r.Identity) {
		i := slices.Index(numbers, number)
		if i < 0 || !r.Columns[i].IsInIdentity {
			v.Key = nil
			return v, false
		}
		v.Key = append(v.Key, r.Columns[i].Name)
	}
	return v, len(v.Key) > 0 || r.Identity == pgoutput.IdentityFull
}

func numbersOf(v sourcedb.Version) []int64 {
	numbers := make([]int64, len(v.Columns))
	for i, column := range v.Columns {
		numbers[i], _ = strconv.ParseInt(column.ID, 10, 64)
	}
	return numbers
}

// Next returns the version that the table has in the catalog, without its Table. r is what the stream would say of it.
func (c *Catalog) Next(r *pgoutput.Relation, known sourcedb.Version) sourcedb.Version {
	var numbers []int64
	for _, column := range r.Columns {
		numbers = append(numbers, c.numberOf(column.Name))
	}
	v, hasKey := c.version(r, numbers, known)
	if !hasKey && r.Identity != pgoutput.IdentityFull {
		v.Problem = fmt.Sprintf("the WAL lacks a column of the key of table %s. Publish that column, or give the "+
			"table another key", v.ID)
	}

	before := NoteOf(known)
	now := c.note(before)
	v.Note, v.IsRewritten = now.String(), c.isRewritten(before, now, numbersOf(known), numbers)
	return v
}

func (c *Catalog) note(before Note) Note {
	n := Note{
		File:       c.Storage.File,
		Membership: c.membership(),
		LastColumn: c.Storage.LastColumn,
		Writers:    map[int64]uint32{},
		Composites: map[int64]string{},
		Partitions: map[uint32]string{},
		Bounds:     map[uint32]*tablestream.Scope{},
		Leaves:     c.Leaves,
		KeyGuards:  c.Definition.KeyGuards,
		Horizon:    c.Horizon,
		JSONArrays: before.JSONArrays,

		Expressions:       map[int64]uint32{},
		ComputesGenerated: c.Definition.ComputesGenerated,
	}
	if c.Table.Identity == pgoutput.IdentityFull && len(c.Definition.ImmediateKey) > 0 {
		n.Indexes = c.Storage.Indexes
	}

	for number, column := range c.Storage.Columns {
		if n.Writers[number] = column.Writer; column.Composites != "" {
			n.Composites[number] = column.Composites
		}
		if column.Expression != 0 {
			n.Expressions[number] = column.Expression
		}
	}
	for oid, partition := range c.Partitions {
		n.Partitions[oid] = markOf(partition)
	}
	c.addBounds(n.Bounds, c.Table)
	for _, former := range c.Table.AllDetaching() { // a transaction that the detach waits for may still write to it
		if bounds := before.Bounds[former.OID]; bounds != nil {
			n.Bounds[former.OID] = bounds
		}
	}
	for oid := range c.labelsUpTo(^uint32(0)) {
		n.LastLabel = max(n.LastLabel, oid)
	}
	n.Labels = c.hashLabels(n.LastLabel)
	return n
}

// isRewritten is false only if the differences between two looks are known to be harmless, apart from those of
// [Catalog.ChangedPartitions].
func (c *Catalog) isRewritten(before, now Note, knownNumbers, numbers []int64) bool {
	// If the catalog was older than a change, that may have been sent under the ID of a dropped column with the same name.
	hasLost := slices.ContainsFunc(knownNumbers, func(number int64) bool { return !slices.Contains(numbers, number) })
	if hasLost && now.LastColumn > before.LastColumn {
		return true
	}

	for number, hash := range before.Composites {
		if present, exists := now.Composites[number]; exists && present != hash {
			return true
		}
	}

	if slices.ContainsFunc(knownNumbers, func(number int64) bool { return hasOtherExpression(before, now, number) }) {
		return true
	}

	hasRenamedLabel := c.hashLabels(before.LastLabel) != before.Labels
	if c.hasLeftPublication(before, now) || mayHaveRepeatedKeys(before, now) || hasRenamedLabel {
		return true
	}
	return before.File != now.File && !c.isOnlyMoved(before, now)
}

// hasOtherExpression reports whether a virtual column has got another expression, which changes its values without writing a row.
// If the earlier note lacks the expression, any alteration of the column counts.
func hasOtherExpression(before, now Note, number int64) bool {
	expression, isVirtual := now.Expressions[number]
	if former, isKnown := before.Expressions[number]; isKnown {
		return isVirtual && expression != former
	}
	return isVirtual && before.Writers[number] != now.Writers[number]
}

// mayHaveRepeatedKeys reports whether two rows may have had the same key between two looks. With REPLICA IDENTITY FULL, the stream
// does not show that the index of the key was gone for a while.
func mayHaveRepeatedKeys(before, now Note) bool {
	hasLasted := func(guard uint32) bool { return slices.Contains(before.KeyGuards, guard) }
	return before.Indexes != now.Indexes && !slices.ContainsFunc(now.KeyGuards, hasLasted)
}

// HasLeftPublication reports whether the table may have been written while it was not published, after the known version.
func (c *Catalog) HasLeftPublication(known sourcedb.Version) bool {
	return c.hasLeftPublication(NoteOf(known), Note{Membership: c.membership()})
}

// hasLeftPublication reports whether the whole table may have been written while it was not published.
func (c *Catalog) hasLeftPublication(before, now Note) bool {
	return before.Membership[0] != now.Membership[0] || c.Leaves == nil && before.Membership != now.Membership
}

// isOnlyMoved reports whether a table has a new file because of TRUNCATE, which is logged, or of something like VACUUM FULL.
// To rewrite values, ALTER TABLE has to alter their column. And a member of a publication can't be unlogged for a while.
func (c *Catalog) isOnlyMoved(before, now Note) bool {
	for number, writer := range before.Writers {
		if present, exists := now.Writers[number]; exists && present != writer && c.mayHaveRewrittenRows(present) {
			return false
		}
	}
	return c.Publication != nil && c.Publication.Members[c.Table.OID].OID != 0
}

// mayHaveRewrittenRows reports whether a transaction that has altered a column may have rewritten the table's present rows.
//
// If the table has its file from the transaction of a TRUNCATE, no later transaction has rewritten it, and the rows of earlier
// ones are gone. That leaves the same transaction and its subtransactions, whose IDs are higher, if they had rows to rewrite.
func (c *Catalog) mayHaveRewrittenRows(writer uint32) bool {
	t := c.Truncation
	isEarlier := int32(writer-t.XID) < 0
	return t.XID == 0 || c.Storage.Writer != t.XID || t.IsRefilled && !isEarlier
}

// Settle returns the version that a Relation message means, without its Table, and whether the catalog settles that. The
// catalog is at least as new as the message. Its Definition is nil if the table is gone.
func (c *Catalog) Settle(r *pgoutput.Relation, known sourcedb.Version) (_ sourcedb.Version, isSettled bool) {
	if c.Definition == nil || c.Storage == nil {
		known.ID = sourcedb.TableID{Namespace: r.Schema, Name: r.Name}
		lacksKey := len(known.Key) == 0 && r.Identity != pgoutput.IdentityFull || slices.ContainsFunc(r.Columns,
			func(column pgoutput.Column) bool {
				return !column.IsInIdentity && slices.Contains(known.Key, column.Name)
			})
		haveSameName := func(a pgoutput.Column, b sourcedb.ColumnVersion) bool { return a.Name == b.Name }
		return known, slices.EqualFunc(r.Columns, known.Columns, haveSameName) && !lacksKey
	}

	note, numbers := NoteOf(known), numbersOf(known)
	remaining := slices.DeleteFunc(slices.Clone(numbers), func(number int64) bool { return c.Storage.Columns[number].Name == "" })
	added, areAllThere := c.addedSince(note.LastColumn)

	switch extra := len(r.Columns) - len(numbers); {
	case len(remaining) == len(numbers) && areAllThere && extra >= 0 && extra <= len(added):
		numbers = append(numbers, added[:extra]...)
	case c.Storage.LastColumn == note.LastColumn && len(r.Columns) == len(remaining):
		numbers = remaining
	case c.Storage.LastColumn == note.LastColumn && extra == 0:
	default:
		return known, false
	}
	if c.sendsOtherColumn(r, note, numbers) {
		return known, false
	}

	v, hasKey := c.version(r, numbers, known)
	for _, number := range numbers {
		if number > note.LastColumn && note.Writers != nil {
			note.LastColumn, note.Writers[number] = number, c.Storage.Columns[number].Writer
		}
	}
	v.Note = note.String()
	return v, hasKey
}

// LaterNames returns the value for [sourcedb.Version.LaterNames]: the names that the catalog has for those of some columns that were
// renamed since.
func (c *Catalog) LaterNames(columns []sourcedb.ColumnVersion) map[string][]string {
	if c.Storage == nil {
		return nil
	}

	later := map[string][]string{}
	for _, column := range columns {
		number, _ := strconv.ParseInt(column.ID, 10, 64)
		if name := c.Storage.Columns[number].Name; name != "" && name != column.Name {
			later[column.ID] = []string{name}
		}
	}
	return later
}

// addedSince returns the columns after a number that are not generated, and whether no such column is dropped or generated.
func (c *Catalog) addedSince(last int64) (added []int64, areAllThere bool) {
	for _, column := range c.Definition.Columns {
		if column.Number > last && column.Generated == ' ' {
			added = append(added, column.Number)
		}
	}
	return added, int64(len(added)) == c.Storage.LastColumn-last
}

// sendsOtherColumn reports whether a relation may have an old column that was not sent before, as after DROP EXPRESSION.
func (c *Catalog) sendsOtherColumn(r *pgoutput.Relation, note Note, numbers []int64) bool {
	return slices.ContainsFunc(c.Definition.Columns, func(column server.Column) bool {
		isNamed := slices.ContainsFunc(r.Columns, func(sent pgoutput.Column) bool { return sent.Name == column.Name })
		return isNamed && column.Number <= note.LastColumn && !slices.Contains(numbers, column.Number)
	})
}
