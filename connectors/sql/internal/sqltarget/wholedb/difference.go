package wholedb

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// SourcesDefinition is the kind of the objects that stand for a difference, or remove one.
const SourcesDefinition = "the source's definition of"

// Lines is a definition in the form in which it is compared.
type Lines struct {
	All     []string
	Columns []string // the names of a table's columns, in their order
}

// Difference is how the target's definition of something differs from that of the source.
type Difference struct {
	Lacked, Added []string // lines
	sourceOrder   []string // the columns that both have, if the target has them in another order
}

// CompareLines ignores the order of the lines, apart from those of columns.
func CompareLines(source, target Lines) Difference {
	d := Difference{Lacked: without(source.All, target.All), Added: without(target.All, source.All)}
	order := without(source.Columns, without(source.Columns, target.Columns))
	if !slices.Equal(order, without(target.Columns, without(target.Columns, source.Columns))) {
		d.sourceOrder = order
	}
	return d
}

// without returns the texts of a list that another list lacks.
func without(list, other []string) []string {
	counts := map[string]int{}
	for _, text := range other {
		counts[text]++
	}
	return slices.DeleteFunc(slices.Clone(list), func(text string) bool {
		counts[text]--
		return counts[text] >= 0
	})
}

// IsEmpty reports whether the two definitions are equal.
func (d Difference) IsEmpty() bool { return !d.IsLoss() && len(d.Added) == 0 }

// IsLoss reports whether the target lacks something, and not only has more than the source.
func (d Difference) IsLoss() bool { return len(d.Lacked)+len(d.sourceOrder) > 0 }

// Gap returns the gap for the object with a key.
func (d Difference) Gap(key string) tablescan.SchemaGap {
	var clauses []string
	if len(d.sourceOrder) > 0 {
		clauses = append(clauses, "its columns are not in the order "+Excerpt(d.sourceOrder))
	}
	if len(d.Lacked) > 0 {
		clauses = append(clauses, "only the source has "+Excerpt(d.Lacked))
	}
	if len(d.Added) > 0 {
		clauses = append(clauses, "only the target has "+Excerpt(d.Added))
	}
	return dbobjects.Object{Kind: SourcesDefinition, Identity: key}.Gap(strings.Join(clauses, ", and "))
}

// Excerpt returns the beginning of some lines, in brackets.
func Excerpt(lines []string) string {
	const maxRunes = 200
	text := []rune(strings.Join(lines, ", "))
	if len(text) > maxRunes {
		return "[" + string(text[:maxRunes]) + "…]"
	}
	return "[" + string(text) + "]"
}

// NotCompared returns the gap for a comparison that could not be made.
func NotCompared(what string, cause any) tablescan.SchemaGap {
	check := dbobjects.Object{Kind: "a check of", Identity: what}
	return check.Gap(fmt.Sprintf("that could not be compared with the source: %v", cause))
}
