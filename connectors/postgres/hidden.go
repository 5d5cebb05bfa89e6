package postgres

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Patterns go by names, so a rename can uncover a column that is excluded or masked. The offset remembers such columns
// by their numbers, which stay.

// maxHiddenColumns limits the columns that an offset remembers.
const maxHiddenColumns = 200

const tooManyHidden = "more than 200 columns are excluded or masked. If one of the others is renamed, it is sent in clear"

type hiddenColumn struct {
	Table  uint32    `json:"table"`
	Number int64     `json:"number"`
	Name   [3]string `json:"name"` // of its schema, its table and itself

	// These find it in a table whose column is no longer in the catalog.
	Place int    `json:"place"`
	Type  uint32 `json:"type"`
}

type hiddenColumns []hiddenColumn

// within returns the columns of the tables that still exist.
func (h hiddenColumns) within(c *coverage) hiddenColumns {
	return slices.DeleteFunc(slices.Clone(h), func(column hiddenColumn) bool { return c.Table(column.Table) == nil })
}

// find returns the index of a column of the stream, or -1. details are those of all columns of its table.
func (h hiddenColumns) find(column hiddenColumn, details []*server.Column) int {
	return slices.IndexFunc(h, func(known hiddenColumn) bool {
		switch own := details[column.Place]; {
		case known.Table != column.Table:
			return false
		case own != nil && known.Number != 0:
			return own.Number == known.Number
		}

		isAnother := slices.ContainsFunc(details, func(other *server.Column) bool { return other != nil && other.Number == known.Number })
		return known.Place == column.Place && known.Type == column.Type && !isAnother
	})
}

func (s *settings) keyThatHides(name [3]string) string {
	return s.ProtectingKey(cdc.TableID{Namespace: name[0], Name: name[1]}, name[2])
}

// checkHiddenColumns returns an error if a table has a column that only a rename has uncovered.
func (t *task) checkHiddenColumns(sh shape) error {
	r, hidden := sh.relation, slices.Clone(t.offset.Hidden)
	details := sh.details()

	for i, streamed := range r.Columns {
		column := hiddenColumn{Table: r.OID, Name: [3]string{r.Schema, r.Name, streamed.Name}, Place: i, Type: streamed.Type}
		known := hidden.find(column, details)
		switch {
		case details[i] != nil:
			column.Number = details[i].Number
		case known >= 0:
			column.Number = hidden[known].Number
		}

		switch isHidden := t.settings.keyThatHides(column.Name) != ""; {
		case isHidden && known >= 0:
			hidden[known] = column
		case isHidden && len(hidden) < maxHiddenColumns:
			hidden = append(hidden, column)
		case isHidden:
			t.status.Warn(cdc.Warning{Subject: t.settings.target.Database, Message: tooManyHidden})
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
