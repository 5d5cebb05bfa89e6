package versions

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// The WAL says nothing when a partition is dropped, and the catalog then no longer has its bounds. So each note has them.

var (
	rangeBound = regexp.MustCompile(`^FOR VALUES FROM \(([^,)]+)(.*)\) TO \(([^,)]+)`)
	listBound  = regexp.MustCompile(`^FOR VALUES IN \((.*)\)$`)
)

// valuesOf returns the values within a bound, and whether it could read them. They are exact unless the key is composite.
func valuesOf(b server.PartitionBound) (v tablestream.Values, isKnown bool) {
	isKnown = true
	numberOf := func(literal string) int64 {
		literal = strings.Trim(literal, "' ")
		n, err := strconv.ParseInt(literal, 10, 64)
		switch {
		case literal == "MINVALUE", literal == "-infinity":
			return math.MinInt64
		case literal == "MAXVALUE", literal == "infinity":
			return math.MaxInt64
		case b.IsTime:
			var at time.Time
			at, _, err = table.ParseTimestamp(literal)
			n, isKnown = at.UnixMicro(), isKnown && 0 < at.Year() && at.Year() <= 9999
		}
		isKnown = isKnown && err == nil && n != math.MaxInt64
		return n
	}

	if match := rangeBound.FindStringSubmatch(b.Text); match != nil && strings.Count(b.Text, ") TO (") == 1 {
		span := tablestream.Span{numberOf(match[1]), numberOf(match[3])}
		if !b.IsComposite && span[0] < span[1] && span[1] != math.MaxInt64 {
			span[1]--
		}
		return tablestream.ValuesIn(span), isKnown
	}

	match := listBound.FindStringSubmatch(b.Text)
	if match == nil {
		return v, false
	}
	for literal := range strings.SplitSeq(match[1], ", ") {
		if literal == "NULL" {
			v.HasNull = true
		} else {
			v.Spans = append(v.Spans, tablestream.Span{numberOf(literal), numberOf(literal)})
		}
	}
	return v.Union(tablestream.Values{}), isKnown
}

// ownValues returns the values of a partition by its own bound. A default partition has those that its siblings lack.
func (c *Catalog) ownValues(partition *server.Table) (_ tablestream.Values, isKnown bool) {
	b := c.Bounds[partition.OID]
	if b.Text != "DEFAULT" || b.IsComposite {
		return valuesOf(b)
	}

	var taken []tablestream.Span
	for _, sibling := range partitionsOf(partition.Parent) {
		if v, isKnown := valuesOf(c.Bounds[sibling.OID]); isKnown {
			taken = append(taken, v.Spans...)
		}
	}
	return tablestream.ValuesIn(taken...).Complement(), true
}

func partitionsOf(t *server.Table) []*server.Table {
	return slices.Concat(t.Partitions, t.ForeignPartitions)
}

// addBounds adds the bounds of all partitions below a table. With several levels, the highest one that has bounds decides on the column.
func (c *Catalog) addBounds(all map[uint32]*tablestream.Scope, parent *server.Table) {
	for _, partition := range partitionsOf(parent) {
		bounds := all[parent.OID]
		values, isKnown := c.ownValues(partition)
		switch column := c.idOf(c.Bounds[partition.OID].Column); {
		case !isKnown || column == "":
		case bounds == nil:
			bounds = &tablestream.Scope{Column: column, Values: values}
		case bounds.Column == column:
			bounds = &tablestream.Scope{Column: column, Values: values.Without(bounds.Complement())}
		}

		if bounds != nil {
			all[partition.OID] = bounds.Union(nil)
		}
		c.addBounds(all, partition)
	}
}

func (c *Catalog) idOf(name string) string {
	for number, column := range c.Storage.Columns {
		if column.Name == name {
			return strconv.FormatInt(number, 10)
		}
	}
	return ""
}

// BoundsOf returns the rows of a partition. The scope has no column if they are not known.
func (n Note) BoundsOf(partition uint32) *tablestream.Scope {
	return cmp.Or(n.Bounds[partition], &tablestream.Scope{})
}

// ProbePartitions sets Horizon and Intact. conn must be in the transaction of the look.
//
// The catalog does not tell VACUUM FULL from TRUNCATE, nor whether a table had rows when it was attached. The partition itself may.
// TRUNCATE removes all rows, and ALTER TABLE writes them again, so neither has happened if a row is older than the last look.
func (c *Catalog) ProbePartitions(conn *server.Conn, known sourcedb.Version) (err error) {
	before := NoteOf(known)
	c.Intact = map[uint32]bool{}
	for _, partition := range c.Table.WithPartitions()[1:] {
		oid, storage := partition.OID, c.Partitions[partition.OID]
		_, isListed := before.Partitions[oid]

		switch {
		case len(known.Columns) == 0 || storage == nil || storage.File == 0:
		case !isListed && !storage.IsNative:
			c.Intact[oid], err = conn.HasNoPages(partition)
		case before.Horizon != 0 && before.hasOtherFile(oid, storage) && c.hasStayedAttached(oid, before):
			c.Intact[oid], err = conn.HasRowOlderThan(partition, before.Horizon)
		}
		if err != nil {
			return err
		}
	}

	c.Horizon, err = conn.Horizon()
	return err
}

// ChangedPartitions returns the old and the new rows of the partitions that were attached, detached, dropped, truncated or
// rewritten between two versions, or that may have been written while they were not published. It returns nil if there are none.
func (c *Catalog) ChangedPartitions(known, next sourcedb.Version) *sourcedb.PartitionChange {
	before, now := NoteOf(known), NoteOf(next)
	var bounds *tablestream.Scope
	var change sourcedb.PartitionChange
	for oid := range before.Partitions {
		if c.Partitions[oid] == nil {
			bounds, change.Reason = bounds.Union(before.BoundsOf(oid)), "a partition was dropped or detached"
		}
	}

	isForeign := map[uint32]bool{}
	for _, partition := range c.Table.AllForeignPartitions() {
		isForeign[partition.OID] = true
	}

	hasOthers, isAnyRewritten, mayHaveStrayed := false, false, before.StrayWriter != 0
	for oid, partition := range c.Partitions {
		mark, isListed := before.Partitions[oid]
		isNative := partition.IsNative && !isForeign[oid] && cmp.Or(partition.File, oid) == oid
		switch isCreated := isNative || c.Seamless[oid].WasEmpty; {
		case c.wasUnpublished(oid, before):
			change.Reason, change.HasGap = "a partition or a chunk has got rows before it was published", true
		case slices.Contains(before.FilledAtBirth, oid):
			change.Reason = cmp.Or(change.Reason, "a partition has got rows in the transaction that created it")
		case mark == markOf(partition), mark == "" && isCreated, c.Intact[oid] && (mark != "" || !isListed):
			hasOthers = hasOthers || mark != "" && partition.File != 0
			continue
		default:
			change.Reason = cmp.Or(change.Reason, "a partition was attached, truncated or rewritten")
		}

		if bounds = bounds.Union(now.BoundsOf(oid)); mark != "" {
			bounds, isAnyRewritten = bounds.Union(before.BoundsOf(oid)), true
		} else if isListed { // it was written before any look, perhaps within other bounds, as a default partition before a new sibling
			mayHaveStrayed = true
		}
	}

	if bounds == nil {
		return nil
	}
	if mayHaveStrayed {
		bounds = bounds.Union(c.strayRows(before, bounds.Column))
	}
	if hasOthers || !isAnyRewritten { // else an ALTER TABLE may have rewritten all rows
		change.Bounds = *bounds
	}
	return &change
}

// wasUnpublished reports whether a leaf that is published by itself may have been written while it was not.
func (c *Catalog) wasUnpublished(leaf uint32, before Note) bool {
	membership, isLeaf := c.Leaves[leaf]
	if earlier, wasThere := before.Leaves[leaf]; wasThere || !isLeaf {
		return isLeaf && earlier != membership
	}
	addition, isSeamless := c.Seamless[leaf]
	return !isSeamless || addition.Membership != membership
}
