package captures

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
)

// ALTER TABLE changes rows without any events. The task warns of that where the next change of the table shows it.

// outline is what a task remembers of the last capture of a table.
type outline struct {
	key, others []outlineColumn
}

type outlineColumn struct {
	name     string
	form     string // see formOf
	number   int64  // in the catalog; zero if it is not known
	isFilled bool   // when it is added, the rows get a value
}

func (c outlineColumn) isSame(other outlineColumn) bool {
	return c.name == other.name && c.form == other.form && (c.number == other.number || c.number == 0 || other.number == 0)
}

func (c outlineColumn) String() string {
	return strings.TrimSpace(c.name + " " + c.form)
}

func (c *Capture) outline() outline {
	o := outline{key: make([]outlineColumn, len(c.Events.KeyNames))}
	for _, captured := range c.Columns {
		column := outlineColumn{name: captured.Name, form: formOf(captured.Describe())}
		if d := captured.details; d != nil {
			column.number, column.isFilled = d.Number, d.Default != "" || d.Generated != ' ' || !d.IsNullable
		}

		if i := slices.Index(c.Events.KeyNames, column.name); i >= 0 {
			o.key[i] = column
		} else {
			o.others = append(o.others, column)
		}
	}
	return o
}

// formOf returns a text that is equal for two types whose values are sent alike. It is empty for plain integers.
func formOf(column cdc.Column) string {
	switch kind := column.Schema.Type(); {
	case column.Schema.Name() != "":
		return fmt.Sprintf("%s(%d)", column.Schema.Name(), column.Scale)
	case strings.EqualFold(column.TypeName, "bpchar"): // its values are padded
		return fmt.Sprintf("char(%d)", column.Length)
	case kind == connectapi.TypeInt16 || kind == connectapi.TypeInt32 || kind == connectapi.TypeInt64:
		return ""
	default:
		return kind.String()
	}
}

// changedSince returns the columns outside the key that may have other values in the older rows now.
func (o outline) changedSince(before outline) (names []string) {
	earlier := slices.Concat(before.key, before.others)
	for _, column := range o.others {
		i := slices.IndexFunc(earlier, func(c outlineColumn) bool { return c.name == column.name })
		wasRenamed := slices.ContainsFunc(earlier, func(c outlineColumn) bool { return c.number == column.number })

		isReplaced := i >= 0 && !column.isSame(earlier[i])
		isAddedWithValues := i < 0 && !wasRenamed && column.isFilled
		if isReplaced || isAddedWithValues {
			names = append(names, column.name)
		}
	}
	return names
}

// WarnOfMigration compares a capture with the last one that its table has had while the task has been running.
func (c *Factory) WarnOfMigration(result *Capture) {
	id, now := result.Events.ID, result.outline()
	before, isKnown := c.outlines[id]
	if len(c.outlines) >= maxRemembered {
		clear(c.outlines)
	}
	c.outlines[id] = now
	if !isKnown {
		return
	}

	if !slices.EqualFunc(before.key, now.key, outlineColumn.isSame) {
		text := fmt.Sprintf("the key of a table has changed from %v to %v, or to other columns with those names, so the rows under "+
			"the old key get no more events", before.key, now.key)
		c.status.ShowWrongRows(relational.CodeKeyChanged, id, relational.Rebuild, text)
	}
	if names := now.changedSince(before); len(names) > 0 {
		text := fmt.Sprintf("ALTER TABLE may have given the older rows other values in %.200s, and no event has those",
			strings.Join(names, ", "))
		c.status.ShowWrongRows(relational.CodeTableRewritten, id, relational.Resync, text)
	}
}
