package objects

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// sourcesDefinition is the kind of the objects that stand for a difference, or remove one.
const sourcesDefinition = "the source's definition of"

// lines is a definition in the form in which it is compared.
type lines struct {
	all     []string
	columns []string // the names of a table's columns, in their order
}

// difference is how the target's definition of something differs from that of the source.
type difference struct {
	lacked, added []string // lines
	sourceOrder   []string // the columns that both have, if the target has them in another order
}

// compareLines ignores the order of the lines, apart from those of columns.
func compareLines(source, target lines) difference {
	d := difference{lacked: without(source.all, target.all), added: without(target.all, source.all)}
	order := without(source.columns, without(source.columns, target.columns))
	if !slices.Equal(order, without(target.columns, without(target.columns, source.columns))) {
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

func (d difference) isEmpty() bool { return !d.isLoss() && len(d.added) == 0 }

// isLoss reports whether the target lacks something, and not only has more than the source.
func (d difference) isLoss() bool { return len(d.lacked)+len(d.sourceOrder) > 0 }

// gap returns the gap for the object with a key.
func (d difference) gap(key string) tablescan.SchemaGap {
	var clauses []string
	if len(d.sourceOrder) > 0 {
		clauses = append(clauses, "its columns are not in the order "+excerpt(d.sourceOrder))
	}
	if len(d.lacked) > 0 {
		clauses = append(clauses, "only the source has "+excerpt(d.lacked))
	}
	if len(d.added) > 0 {
		clauses = append(clauses, "only the target has "+excerpt(d.added))
	}
	return dbobjects.Object{Kind: sourcesDefinition, Identity: key}.Gap(strings.Join(clauses, ", and "))
}

// excerpt returns the beginning of some lines, in brackets.
func excerpt(lines []string) string {
	const maxRunes = 200
	text := []rune(strings.Join(lines, ", "))
	if len(text) > maxRunes {
		return "[" + string(text[:maxRunes]) + "…]"
	}
	return "[" + string(text) + "]"
}

// notCompared returns the warning for a comparison that could not be made.
func notCompared(what string, cause any) string {
	return fmt.Sprintf("%s could not be compared with the source: %v", what, cause)
}

// expectations has the tables with the full schema, by their names in the source.
type expectations map[replica.Name]*fullschema.Expectation
