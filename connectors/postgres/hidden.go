package postgres

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
)

// Patterns go by names, so a rename can uncover a column that is excluded or masked. The offset remembers such columns
// by their numbers, which stay.

// maxHiddenColumns limits the columns that an offset remembers.
const maxHiddenColumns = 200

type hiddenColumn struct {
	Table  uint32    `json:"table"`
	Number int64     `json:"number"`
	Name   [3]string `json:"name"` // of its schema, its table and itself
}

type hiddenColumns []hiddenColumn

// within returns the columns of the tables that still exist.
func (h hiddenColumns) within(c *coverage) hiddenColumns {
	return slices.DeleteFunc(slices.Clone(h), func(column hiddenColumn) bool { return c.Table(column.Table) == nil })
}

func (s *settings) keyThatHides(name [3]string) string {
	return s.ProtectingKey(cdc.TableID{Namespace: name[0], Name: name[1]}, name[2])
}

// checkHiddenColumns returns an error if a table has a column that only a rename has uncovered.
func (t *task) checkHiddenColumns(sh shape) error {
	r, hidden := sh.relation, slices.Clone(t.offset.Hidden)

	for i, details := range sh.details() {
		if details == nil {
			continue
		}
		column := hiddenColumn{r.OID, details.Number, [3]string{r.Schema, r.Name, r.Columns[i].Name}}
		known := slices.IndexFunc(hidden, func(other hiddenColumn) bool { return other.Table == r.OID && other.Number == column.Number })

		switch isHidden := t.settings.keyThatHides(column.Name) != ""; {
		case isHidden && known >= 0:
			hidden[known] = column
		case isHidden && len(hidden) < maxHiddenColumns:
			hidden = append(hidden, column)
		case !isHidden && known >= 0:
			if err := t.settings.checkRename(hidden[known].Name, column.Name); err != nil {
				return err
			}
			hidden = slices.Delete(hidden, known, known+1)
		}
	}

	t.offset.Hidden = hidden
	return nil
}

// checkRename returns an error if the old name of a column that is not hidden now still would be.
func (s *settings) checkRename(from, to [3]string) error {
	key := s.keyThatHides(from)
	if key == "" {
		return nil
	}

	key, _, _ = strings.Cut(key, ".with.salt.")
	return connectapi.ConfigError(key, fmt.Errorf("column %s is now called %s, and would be sent in clear. Add the new name to %s. "+
		"If it need not be hidden, remove the old one", strings.Join(from[:], "."), strings.Join(to[:], "."), key))
}
