package captures

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
)

// ALTER TABLE can change the key of a table without any events. The task warns of that where the next change of the table shows it.

// keyColumn is what a task remembers of a column in the key of a table's last capture.
type keyColumn struct {
	name   string
	form   string // see formOf
	number int64  // in the catalog; zero if it is not known
}

func (c keyColumn) isSame(other keyColumn) bool {
	return c.name == other.name && c.form == other.form && (c.number == other.number || c.number == 0 || other.number == 0)
}

func (c keyColumn) String() string {
	return strings.TrimSpace(c.name + " " + c.form)
}

func (c *Capture) keyColumns() []keyColumn {
	key := make([]keyColumn, len(c.Events.KeyNames))
	for _, column := range c.Columns {
		i := slices.Index(c.Events.KeyNames, column.Name)
		if i < 0 {
			continue
		}

		key[i] = keyColumn{name: column.Name, form: formOf(column.Describe())}
		if column.details != nil {
			key[i].number = column.details.Number
		}
	}
	return key
}

// formOf returns a text that is equal for two types whose values are sent alike. It is empty for plain integers.
func formOf(column sourcedb.Column) string {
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

// WarnOfNewKey compares the key of a capture with the last one that its table has had while the task has been running.
func (c *Factory) WarnOfNewKey(result *Capture) {
	id, now := result.Events.ID, result.keyColumns()
	before, isKnown := c.keys[id]
	if len(c.keys) >= maxRemembered {
		clear(c.keys)
	}
	c.keys[id] = now

	if isKnown && !slices.EqualFunc(before, now, keyColumn.isSame) {
		text := fmt.Sprintf("the key of a table has changed from %v to %v, or to other columns with those names, so the rows under "+
			"the old key get no more events", before, now)
		c.status.ShowWrongRows(relational.CodeKeyChanged, id, relational.Rebuild, text)
	}
}
