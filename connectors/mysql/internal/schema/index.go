package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// Index is an index of a table. Indexes decide the key and the hidden columns. Those that are not unique matter too,
// because the server avoids their names when it names a new index.
type Index struct {
	Name  string      `json:"name"` // PRIMARY for the primary key
	Parts []IndexPart `json:"parts"`

	IsUnique bool `json:"isUnique,omitzero"`

	// IsHash marks a long unique key of MariaDB, which has a hidden column.
	IsHash bool `json:"isHash,omitzero"`

	// IsDeclaredHash marks an index that was defined with USING HASH. MariaDB forgets that when it rebuilds the table.
	IsDeclaredHash bool `json:"isDeclaredHash,omitzero"`

	// IsImplicit marks an index that was made for a foreign key. The server drops it when another one can replace it.
	IsImplicit bool `json:"isImplicit,omitzero"`
}

// IndexPart is a column or an expression in an index.
type IndexPart struct {
	Column string `json:"column"`          // empty for an expression
	Prefix int    `json:"prefix,omitzero"` // how many characters are indexed; 0 for all
}

const (
	primaryName = "PRIMARY"
	pointBytes  = 25
)

// indexSpec is an index as a statement defines it. Its name may be empty.
type indexSpec struct {
	Index
	ifNotExists bool
	hasPeriod   bool // WITHOUT OVERLAPS
}

func (t *Table) findIndex(name string) int {
	return slices.IndexFunc(t.Indexes, func(index Index) bool { return isSameName(index.Name, name) })
}

// applyIndexes changes the indexes of a table that has its new columns already, and chooses the key.
func (a *alteration) applyIndexes(t, old *Table, columns draftColumns) error {
	a.applyConstraints(t)
	if err := a.dropAndRenameIndexes(t, old); err != nil {
		return err
	}

	// MariaDB decides again which indexes need a hash. Only the native hash indexes of MEMORY stay as declared.
	for i, index := range t.Indexes {
		t.Indexes[i].IsHash = index.IsDeclaredHash && old.Engine == "memory"
	}

	t.followColumns(columns)
	hasNewIndexes := a.addIndexes(t, old)

	for i := range t.Indexes {
		index := &t.Indexes[i]
		if err := t.resolveParts(index); err != nil {
			return err
		}

		canBeHash := a.dialect.isMariaDBSince(100400) && index.isSecondaryUnique() && t.Engine != "memory"
		index.IsHash = canBeHash && (index.IsHash || t.isLongerThan(index, t.maxKeyBytes()))
	}

	if !a.isFromServer {
		t.dropReplacedIndexes()
		t.nameIndexes()
		if hasNewIndexes || a.reordersOldIndexes(t, old, columns) {
			t.sortIndexes()
		}
	}

	t.forbidNullInPrimaryKey()
	t.chooseKey()

	return nil
}

func (a *alteration) applyConstraints(t *Table) {
	for _, drop := range a.droppedConstraints {
		if i := indexOfName(t.Constraints, drop.name); i >= 0 {
			t.Constraints = slices.Delete(t.Constraints, i, i+1)
		} else if i := t.findIndex(drop.name); i >= 0 && drop.mayBeIndex && t.Indexes[i].IsUnique {
			t.Indexes = slices.Delete(t.Indexes, i, i+1)
		}
	}

	t.Constraints = append(t.Constraints, a.addedConstraints...)
}

func (a *alteration) dropAndRenameIndexes(t, old *Table) error {
	// An unknown name does no harm unless it might belong to an index that decides the key.
	needsNames := !old.IsApproximate && slices.ContainsFunc(old.Indexes, Index.isSecondaryUnique)

	for _, drop := range a.droppedIndexes {
		if i := t.findIndex(drop.name); i >= 0 {
			t.Indexes = slices.Delete(t.Indexes, i, i+1)
		} else if needsNames && !drop.ifExists {
			return fmt.Errorf("index %s is not known", drop.name)
		}
	}

	before := t.cloneAs(t.ID)
	for _, rename := range a.renamedIndexes {
		if i := before.findIndex(rename.from); i >= 0 {
			t.Indexes[i].Name, t.Indexes[i].IsImplicit = rename.to, false
		} else if needsNames && !rename.ifExists {
			return fmt.Errorf("index %s is not known", rename.from)
		}
	}

	return nil
}

// followColumns renames and removes the parts of old indexes. An index without parts is dropped.
func (t *Table) followColumns(columns draftColumns) {
	var indexes []Index
	for _, index := range t.Indexes {
		var parts []IndexPart
		for _, part := range index.Parts {
			if name := columns.successor(part.Column); name != "" || part.isExpression() {
				parts = append(parts, IndexPart{name, part.Prefix})
			}
		}

		index.Parts = parts
		if len(parts) > 0 {
			indexes = append(indexes, index)
		}
	}

	t.Indexes = indexes
}

// addIndexes appends the new indexes, and reports whether there were any.
func (a *alteration) addIndexes(t, old *Table) bool {
	var added []string
	for _, spec := range a.addedIndexes {
		name := cmp.Or(spec.Name, spec.baseName())
		exists := old.findIndex(name) >= 0 || indexOfName(added, name) >= 0
		if spec.ifNotExists && exists {
			continue
		}
		added = append(added, name)

		index := spec.Index
		index.Parts = slices.Clone(index.Parts)
		index.IsDeclaredHash = index.IsHash && a.dialect.IsMariaDB
		if spec.hasPeriod {
			index.Parts = append(index.Parts, IndexPart{Column: t.Period.End}, IndexPart{Column: t.Period.Start})
		}

		// In an approximate table, what counted as the primary key may have been another unique index.
		if i := t.findIndex(primaryName); i >= 0 && index.Name == primaryName {
			t.Indexes[i].Name = ""
		}
		t.Indexes = append(t.Indexes, index)
	}

	return len(added) > 0
}

// resolveParts spells the parts of an index like the columns, and keeps only the prefixes that have an effect.
func (t *Table) resolveParts(index *Index) error {
	var parts []IndexPart
	for _, part := range index.Parts {
		if part.isExpression() {
			parts = append(parts, part)
			continue
		}

		i := t.Column(part.Column)
		if i < 0 {
			return missingColumn(part.Column)
		}

		c := &t.Columns[i]
		if c.IsRowEnd && index.IsUnique {
			continue // the server adds it to every unique index
		}

		isPartial := c.isLongString() || c.family() == geometryFamily || c.isShortString() && part.Prefix < c.Length
		if !isPartial {
			part.Prefix = 0
		} else if c.Type == "point" {
			part.Prefix = pointBytes
		}
		parts = append(parts, IndexPart{c.Name, part.Prefix})
	}

	index.Parts = parts

	return nil
}

// dropReplacedIndexes drops each implicit index whose columns are the first ones of another index.
func (t *Table) dropReplacedIndexes() {
	for i := 0; i < len(t.Indexes); i++ {
		index := t.Indexes[i]
		if !index.IsImplicit {
			continue
		}

		for j, other := range t.Indexes {
			if n := len(index.Parts); j != i && n <= len(other.Parts) && slices.Equal(index.Parts, other.Parts[:n]) {
				t.Indexes = slices.Delete(t.Indexes, i, i+1)
				i--
				break
			}
		}
	}
}

// markImplicitIndexes replaces the foreign keys in the result of SHOW CREATE TABLE with marks on their indexes. The
// server does not say which indexes it has made itself, so they are recognized by their columns and names.
func (a *alteration) markImplicitIndexes() {
	var indexes []indexSpec
	for _, spec := range a.addedIndexes {
		if !spec.IsImplicit {
			indexes = append(indexes, spec)
			continue
		}

		for i, index := range indexes {
			hasAutomaticName := index.Name == spec.Name || index.Name == spec.baseName()
			if hasAutomaticName && !index.IsUnique && slices.Equal(index.Parts, spec.Parts) {
				indexes[i].IsImplicit = true
			}
		}
	}

	a.addedIndexes = indexes
}

// nameIndexes names new indexes as the server does: a, a_2, a_3 and so on.
func (t *Table) nameIndexes() {
	for i, index := range t.Indexes {
		if index.Name != "" {
			continue
		}

		name := index.baseName()
		for n := 2; t.findIndex(name) >= 0 || isSameName(name, primaryName); n++ {
			name = index.baseName() + "_" + strconv.Itoa(n)
		}
		t.Indexes[i].Name = name
	}
}

// reordersOldIndexes reports whether the server sorts the indexes although none is new. MariaDB avoids that, unless
// the index that serves as the primary key loses a column or becomes nullable.
func (a *alteration) reordersOldIndexes(t, old *Table, columns draftColumns) bool {
	if !a.dialect.IsMariaDB || a.isCopy {
		return true
	}
	if len(old.Indexes) == 0 || old.rank(old.Indexes[0]) > notNullRank {
		return false
	}

	key := old.Indexes[0]
	if slices.ContainsFunc(a.droppedIndexes, func(drop dropSpec) bool { return isSameName(drop.name, key.Name) }) {
		return false
	}

	return a.dropsVersioning || slices.ContainsFunc(key.Parts, func(part IndexPart) bool {
		i := t.Column(columns.successor(part.Column))
		return i < 0 || t.Columns[i].IsNullable && key.Name != primaryName
	})
}

// sortIndexes puts the indexes into the server's order.
func (t *Table) sortIndexes() {
	ranks := map[string]int{}
	for _, index := range t.Indexes {
		// For the indexes before it, the columns of a new primary key still count as nullable.
		if index.Name == primaryName {
			t.forbidNullInPrimaryKey()
		}
		ranks[index.Name] = t.rank(index)
	}

	slices.SortStableFunc(t.Indexes, func(a, b Index) int { return ranks[a.Name] - ranks[b.Name] })
}

func (t *Table) forbidNullInPrimaryKey() {
	primary := t.findIndex(primaryName)
	if primary < 0 {
		return
	}

	for _, part := range t.Indexes[primary].Parts {
		if i := t.Column(part.Column); i >= 0 {
			t.Columns[i].IsNullable = false
		}
	}
}

const (
	primaryRank = iota
	notNullRank
	notNullWithPrefixRank
	nullableRank
	nullableWithPrefixRank
	hashRank
	notUniqueRank
)

// rank returns the place of an index in the server's order. Indexes of the same rank keep their order.
func (t *Table) rank(index Index) int {
	hasPrefix := slices.ContainsFunc(index.Parts, func(part IndexPart) bool { return part.Prefix > 0 })

	switch isNullable := t.isNullable(index); {
	case index.Name == primaryName:
		return primaryRank
	case !index.IsUnique:
		return notUniqueRank
	case index.IsHash:
		return hashRank
	case isNullable && hasPrefix:
		return nullableWithPrefixRank
	case isNullable:
		return nullableRank
	case hasPrefix:
		return notNullWithPrefixRank
	default:
		return notNullRank
	}
}

// isNullable reports whether a part of an index may be null. That is assumed of every expression.
func (t *Table) isNullable(index Index) bool {
	return slices.ContainsFunc(index.Parts, func(part IndexPart) bool {
		i := t.Column(part.Column)
		return i < 0 || t.Columns[i].IsNullable
	})
}

func (t *Table) chooseKey() {
	t.Key = nil

	i := slices.IndexFunc(t.Indexes, func(index Index) bool { return index.IsUnique && !t.isNullable(index) })
	if i < 0 {
		return
	}

	for _, part := range t.Indexes[i].Parts {
		t.Key = append(t.Key, part.Column)
	}
}

// setKey gives an approximate table its key, which is the only index that is known.
func (t *Table) setKey(columns []string) {
	index := Index{Name: primaryName, IsUnique: true}
	for _, name := range columns {
		if i := t.Column(name); i >= 0 && !t.Columns[i].IsRowEnd {
			index.Parts = append(index.Parts, IndexPart{Column: t.Columns[i].Name})
		}
	}

	if len(index.Parts) > 0 && !t.isNullable(index) {
		t.Indexes = []Index{index}
	}
	t.chooseKey()
}

// These are the longest keys that engines can store without a hash.
const (
	maxMyISAMKeyBytes = 1000
	maxInnoDBKeyBytes = 3072
)

func (t *Table) maxKeyBytes() int {
	if t.Engine == "myisam" {
		return maxMyISAMKeyBytes
	}

	return maxInnoDBKeyBytes
}

// isLongerThan reports whether an entry of an index may take more than a number of bytes.
func (t *Table) isLongerThan(index *Index, limit int) bool {
	bytes := 0
	for _, part := range index.Parts {
		i := t.Column(part.Column)
		if i < 0 {
			continue
		}

		switch c := &t.Columns[i]; {
		case part.Prefix > 0, c.isShortString():
			bytes += cmp.Or(part.Prefix, c.Length) * charsetWidth(c.Charset)
		case c.isLongString(), c.family() == geometryFamily:
			return true
		default:
			bytes += dataTypes[c.Type].size
		}
	}

	return bytes > limit
}

// countHiddenColumns returns how many columns a row image has after those of the table, at least and at most.
//
// The number is not always certain. Whether a key of medium length needs a hash depends on the default engine and the
// page size, and OPTIMIZE TABLE removes a hash that is not needed.
func (t *Table) countHiddenColumns() (least, most int) {
	for _, index := range t.Indexes {
		if index.IsHash && t.isLongerThan(&index, t.maxKeyBytes()) {
			least++
		}

		mayBeHash := index.IsHash || index.IsDeclaredHash || t.isLongerThan(&index, maxMyISAMKeyBytes)
		if mayBeHash && index.isSecondaryUnique() {
			most++
		}

		for _, part := range index.Parts {
			if part.isExpression() {
				most++
			}
		}
	}

	return least, most
}

func (i Index) isSecondaryUnique() bool {
	return i.IsUnique && i.Name != primaryName
}

// baseName returns the name that the server tries first for an index without one.
func (i Index) baseName() string {
	if len(i.Parts) == 0 || i.Parts[0].isExpression() {
		return "functional_index"
	}

	return i.Parts[0].Column
}

func (p IndexPart) isExpression() bool {
	return p.Column == ""
}
