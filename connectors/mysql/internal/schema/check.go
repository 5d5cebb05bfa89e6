package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"
)

// Check returns an error if the rows that follow a table map were not written under this definition. It compares
// whatever the map contains, which depends on binlog_row_metadata. charsetOf returns the character set of a collation,
// or the empty string if it is not known.
//
// The map must come from values.DecodeTableMap, because go-mysql misreads what follows a compressed column.
func (t *Table) Check(m *replication.TableMapEvent, charsetOf func(collation uint64) string) error {
	columns := readTableMap(m, charsetOf)
	if len(columns) < len(t.Columns) || !t.explainsHiddenColumns(columns[len(t.Columns):]) {
		least, _ := t.countHiddenColumns()
		return fmt.Errorf("the binlog has %d columns, but the definition has %d",
			len(columns), len(t.Columns)+least)
	}

	compare := (*loggedColumn).compareExactly
	if t.IsApproximate {
		compare = (*loggedColumn).compare
	}

	for i := range t.Columns {
		if err := compare(&columns[i], &t.Columns[i]); err != nil {
			return fmt.Errorf("column %d is defined as %s, but in the binlog %w",
				i+1, t.Columns[i].describe(), err)
		}
	}

	return nil
}

// explainsHiddenColumns reports whether the columns that follow those of the table can belong to its indexes.
func (t *Table) explainsHiddenColumns(hidden []loggedColumn) bool {
	mayHaveExpressions := t.IsApproximate || slices.ContainsFunc(t.Indexes, func(index Index) bool {
		return slices.ContainsFunc(index.Parts, IndexPart.isExpression)
	})

	for _, c := range hidden {
		const digestLength = 32 // early versions of MySQL 8 name a hidden column with an MD5 digest

		isUsersColumn := c.Name != "" && !c.hasInternalName() && len(c.Name) != digestLength
		if isUsersColumn || c.Type != "bigint" && !mayHaveExpressions {
			return false
		}
	}

	if t.IsApproximate {
		// If versioning went unnoticed, old versions of rows would be taken for new rows.
		return !endsWithVersionColumns(hidden[:min(len(hidden), 2)])
	}

	least, most := t.countHiddenColumns()

	return len(hidden) >= least && len(hidden) <= most
}

// compare checks what decides the meaning of a column's values.
func (c *loggedColumn) compare(defined *Column) error {
	switch {
	case c.Name != "" && !isSameName(c.Name, defined.Name):
		return fmt.Errorf("its name is %s", c.Name)
	case !c.hasTypeOf(defined):
		return fmt.Errorf("it is stored as %s", cmp.Or(c.Type, "an unknown type"))
	case c.Scale != NoLength && c.Scale != max(defined.Scale, 0):
		return fmt.Errorf("its scale is %d", c.Scale)
	case c.hasSign && c.IsUnsigned && !defined.IsUnsigned:
		return errors.New("it is unsigned")
	case c.hasSign && !c.IsUnsigned && defined.IsUnsigned:
		return errors.New("it is signed")
	case c.Charset != "" && c.Charset != cmp.Or(defined.Charset, binaryCharset):
		return fmt.Errorf("its character set is %s", c.Charset)
	case c.Labels != nil && !slices.EqualFunc(c.Labels, defined.Labels, isSameLabel):
		return fmt.Errorf("its labels are %q instead of %q", c.Labels, defined.Labels)
	default:
		return nil
	}
}

// compareExactly also checks the length and whether the column may be null.
func (c *loggedColumn) compareExactly(defined *Column) error {
	if err := c.compare(defined); err != nil {
		return err
	}

	// Whether a timestamp is NOT NULL depends on a setting that older servers and Debezium do not record.
	mayBeLegacy := c.Type == "timestamp"

	// A column that was defined as AUTO_INCREMENT NULL is shown as NOT NULL, but logged as nullable.
	mayBeNull := defined.IsNullable || defined.IsAutoIncrement

	switch {
	case c.Length != NoLength && c.Length != defined.loggedLength():
		return fmt.Errorf("its size is %d instead of %d", c.Length, defined.loggedLength())
	case c.IsNullable && !mayBeNull:
		return errors.New("it may be null")
	case !c.IsNullable && defined.IsNullable && !mayBeLegacy:
		return errors.New("it is NOT NULL")
	default:
		return nil
	}
}

func (c *loggedColumn) hasTypeOf(defined *Column) bool {
	isVectorOfMariaDB := defined.Type == "vector" && c.Type == "varchar"
	return isVectorOfMariaDB || dataTypes[c.Type].code == dataTypes[defined.Type].code
}

// loggedLength returns the Length that the column has as a loggedColumn.
func (c *Column) loggedLength() int {
	switch {
	case c.isLongString(), c.family() == packedFamily:
		return dataTypes[c.Type].size
	case c.Type == "vector":
		return c.Length * bytesPerDimension
	default:
		return c.Length * charsetWidth(c.Charset)
	}
}

// isSameLabel compares labels, unless one has lost characters. The server puts question marks in place of those that
// the column's character set lacks, and SHOW CREATE TABLE in place of those that need four bytes.
func isSameLabel(a, b string) bool {
	return a == b || strings.ContainsAny(a+b, "?\ufffd")
}

// ReadsLike reports whether a row gets the same names, values and key under this definition as under one that the server
// has shown.
func (t *Table) ReadsLike(shown *Table) bool {
	return slices.Equal(t.Key, shown.Key) && slices.EqualFunc(t.Columns, shown.Columns, func(a, b Column) bool {
		return a.readsLike(&b)
	})
}

func (c *Column) readsLike(shown *Column) bool {
	return c.Name == shown.Name &&
		c.Type == shown.Type &&
		c.IsUnsigned == shown.IsUnsigned &&
		c.Charset == shown.Charset &&
		max(c.Scale, 0) == max(shown.Scale, 0) &&
		slices.EqualFunc(c.Labels, shown.Labels, c.isLabelShownAs)
}

// isLabelShownAs compares labels. MySQL 5.7 and 8.0 only show question marks for characters that need four bytes.
func (c *Column) isLabelShownAs(label, shown string) bool {
	const lastOfThreeBytes = 0xffff

	return label == shown || shown == strings.Map(func(r rune) rune {
		if r > lastOfThreeBytes && charsetWidth(c.Charset) == 4 {
			return '?'
		}
		return r
	}, label)
}

// MayHaveLostLabels reports whether a label has a question mark that may stand for a character of four bytes.
func (c *Column) MayHaveLostLabels() bool {
	hasMark := func(label string) bool { return strings.Contains(label, "?") }
	return charsetWidth(c.Charset) == 4 && slices.ContainsFunc(c.Labels, hasMark)
}

// WithLoggedLabels returns a definition in which labels that have lost characters are those of a table map, which must
// have passed Check. It returns t if there is nothing to correct.
func (t *Table) WithLoggedLabels(m *replication.TableMapEvent, charsetOf func(collation uint64) string) *Table {
	corrected := t
	for i, c := range t.Columns {
		if !c.MayHaveLostLabels() {
			continue
		}

		logged := readTableMap(m, charsetOf)[i].Labels
		if !slices.Equal(logged, c.Labels) && slices.EqualFunc(logged, c.Labels, c.isLabelShownAs) {
			corrected = corrected.cloneAs(t.ID)
			corrected.Columns[i].Labels = logged
		}
	}

	return corrected
}
