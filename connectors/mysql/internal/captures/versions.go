package captures

import (
	"fmt"
	"hash/fnv"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Alteration is a statement that has altered or renamed a table.
type Alteration struct {
	Statement *schema.Statement
	Before    *schema.Table
}

// NextVersion returns the version of the capture's table for a table stream. known is the last one, which has no columns if
// the table is new. If no alteration explains the difference, columns are matched by their names.
//
// The IDs of columns are numbers. A version's note has the highest one so far, and the fingerprint of the definition.
func (c *Capture) NextVersion(known sourcedb.Version, a *Alteration) sourcedb.Version {
	table := c.Definition
	lastText, knownPrint, _ := strings.Cut(known.Note, " ")
	last, _ := strconv.Atoi(lastText)

	v := sourcedb.Version{ID: known.ID, Table: c.Events, Key: c.Events.KeyNames}
	if a == nil || a.Before == nil || fingerprint(a.Before) != knownPrint {
		a, v.IsGuessed, v.IsRewritten = nil, true, fingerprint(table) != knownPrint
	} else {
		v.IsRewritten = a.rewritesAll(table)
	}

	var taken []string
	for place, index := range c.Events.Columns {
		now := table.Columns[index]
		origin := a.originOf(now.Name)
		i := slices.IndexFunc(known.Columns, func(old sourcedb.ColumnVersion) bool { return old.Name == origin })

		column := sourcedb.ColumnVersion{Name: now.Name}
		if i >= 0 && !slices.Contains(taken, origin) {
			column.ID, taken = known.Columns[i].ID, append(taken, origin)
			v.IsRewritten = v.IsRewritten || a != nil && !a.keepsValuesOf(origin, now)
		} else {
			last++
			column.ID = strconv.Itoa(last)
			column.IsBackfilled = !now.IsNullable || now.Default.Kind != schema.NoDefault || now.IsGenerated || now.IsAutoIncrement
			if isAdded := a != nil && origin == ""; isAdded && column.IsBackfilled && !a.convertsLiterals() {
				column.Fill = tablestream.Fill(c.Values.Fill(place))
			}
		}
		v.Columns = append(v.Columns, column)
	}

	// The key of a system-versioned table may have a hidden column.
	isHidden := func(name string) bool { return table.Column(name) < 0 || table.Columns[table.Column(name)].IsHidden }
	if slices.ContainsFunc(v.Key, isHidden) {
		v.Key = nil
	}
	v.Note = fmt.Sprintf("%d %s", last, fingerprint(table))
	return v
}

// fingerprint is the same for a definition from the log and one from the server, unless their rows are read differently.
func fingerprint(t *schema.Table) string {
	h := fnv.New64a()
	for _, c := range t.Columns {
		fmt.Fprintln(h, strconv.Quote(c.Name), c.Type, c.IsUnsigned, c.Charset, max(c.Scale, 0), len(c.Labels))
	}
	return strconv.FormatUint(h.Sum64(), 36)
}

// originOf returns the name that a column had before, or "" if it is new. The alteration may be nil.
func (a *Alteration) originOf(column string) string {
	if a == nil {
		return column
	}
	if i := a.Before.Column(a.Statement.OldName(column)); i >= 0 && a.Statement.OldName(column) != "" {
		return a.Before.Columns[i].Name
	}

	// With IF EXISTS or IF NOT EXISTS, a clause may have done nothing.
	vacated := a.Statement.DroppedColumns()
	for from := range a.Statement.RenamedColumns() {
		vacated = append(vacated, from)
	}
	i := a.Before.Column(column)
	if i < 0 || slices.ContainsFunc(vacated, func(name string) bool { return a.Before.Column(name) == i }) {
		return ""
	}
	return a.Before.Columns[i].Name
}

var introducer = regexp.MustCompile(`(?i)\b_([a-z0-9]+)\s*(?:['"]|x'|0x)`)

// convertsLiterals reports whether the statement may have a literal such as _latin1'é', whose value is not the text that it shows.
func (a *Alteration) convertsLiterals() bool {
	return slices.ContainsFunc(introducer.FindAllStringSubmatch(a.Statement.Text, -1), func(match []string) bool {
		return !strings.HasPrefix(strings.ToLower(match[1]), "utf8")
	})
}

// rewritesAll reports whether rows may have changed, whatever has become of their columns.
func (a *Alteration) rewritesAll(after *schema.Table) bool {
	isVersioned := func(t *schema.Table) bool {
		return slices.ContainsFunc(t.Columns, func(c schema.Column) bool { return c.IsRowEnd })
	}
	hasOtherEngine := after.Engine != a.Before.Engine && after.Engine != "innodb"
	return a.Statement.ComputesValues(a.Before) || hasOtherEngine || isVersioned(after) != isVersioned(a.Before)
}

// keepsValuesOf reports whether the statement is known to have left all values of a column as they are. Unlike holdsSameValues,
// it relies on the server having altered the table itself.
func (a *Alteration) keepsValuesOf(origin string, now schema.Column) bool {
	old := a.Before.Columns[a.Before.Column(origin)]

	// In strict mode, the statement has failed if there was a null. But a null in a TIMESTAMP becomes the present time.
	if a.Statement.IsStrictFor(a.Before) && now.Type != "timestamp" && !now.IsAutoIncrement {
		old.IsNullable = false
	}

	// A generated column may show the bytes of a text.
	hasGenerated := slices.ContainsFunc(a.Before.Columns, func(c schema.Column) bool { return c.IsGenerated })
	if !hasGenerated && holdsSameCharacters(old, now) {
		old.Charset = now.Charset
	}
	return holdsSameValues(old, now)
}

// growthInUTF8MB4 has the character sets all of whose characters utf8mb4 has, and by how many times their bytes may grow.
var growthInUTF8MB4 = map[string]int{"utf8mb3": 1, "latin1": 3}

// holdsSameCharacters reports whether a column is converted to utf8mb4, and a type that counts bytes has room for the longer texts.
func holdsSameCharacters(old, now schema.Column) bool {
	growth := growthInUTF8MB4[old.Charset]
	if growth == 0 || now.Charset != "utf8mb4" {
		return false
	}

	switch {
	case growth == 1, !strings.HasSuffix(now.Type, "text"), now.Type == "longtext": // no value has more than 1 GiB
		return true
	case old.Type == "varchar":
		return now.Type == "mediumtext" || growth*old.Length <= math.MaxUint16
	}
	return isLongerType(old.Type, now.Type)
}

var integerTypes = []string{"tinyint", "smallint", "mediumint", "int", "bigint"}

// holdsSameValues reports whether a change of a column's definition is known to leave all its values as they are.
func holdsSameValues(old, now schema.Column) bool {
	if old.IsNullable && !now.IsNullable || now.IsAutoIncrement && !old.IsAutoIncrement {
		return false
	}

	from, to := slices.Index(integerTypes, old.Type), slices.Index(integerTypes, now.Type)
	switch {
	case from >= 0 && to >= 0:
		return old.IsUnsigned == now.IsUnsigned && to >= from || old.IsUnsigned && to > from
	case old.Type == "decimal" && now.Type == "decimal":
		keepsSign := old.IsUnsigned || !now.IsUnsigned
		return keepsSign && now.Scale >= old.Scale && now.Length-now.Scale >= old.Length-old.Scale
	case old.Type == "char" && now.Type == "varchar":
		return now.Charset == old.Charset && now.Length >= old.Length
	case old.Type == "varchar" && strings.HasSuffix(now.Type, "text") && now.Type != "tinytext":
		return now.Charset == old.Charset && !now.IsJSON // no VARCHAR has more bytes than TEXT
	case old.Type == "varbinary" && strings.HasSuffix(now.Type, "blob"):
		return now.Type != "tinyblob"
	}
	return keepsValues(old, now)
}
