package server

import (
	"fmt"
	"slices"
)

// Facts are what only the check of a configuration needs to know of a table.
type Facts struct {
	CanUseSchema   bool
	CanSelect      bool // at least one column
	HasPolicies    bool // row-level security hides rows from the user
	HasLargeValues bool // some are stored out of line (TOAST)
	HasChildren    bool // other tables inherit from it, and are not its partitions
}

const factsQuery = `
SELECT c.oid, has_schema_privilege(c.relnamespace, 'USAGE'), has_any_column_privilege(c.oid, 'SELECT'), row_security_active(c.oid),
	(SELECT relpages > 0 OR pg_stat_get_tuples_inserted(oid) > 0 FROM pg_class WHERE oid = c.reltoastrelid),
	c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid)
FROM pg_class c WHERE c.oid IN (%s)`

// FactsOf returns the facts of tables by their OIDs.
func (c *Conn) FactsOf(oids []uint32) (map[uint32]Facts, error) {
	facts := map[uint32]Facts{}
	for some := range slices.Chunk(oids, 1000) {
		rows, err := c.Query(fmt.Sprintf(factsQuery, join(some, formatOID)))
		if err != nil {
			return nil, fmt.Errorf("reading the privileges on tables: %w", err)
		}

		for _, row := range rows {
			f := fields(row)
			table := f.oid()
			facts[table] = Facts{
				CanUseSchema:   f.flag(),
				CanSelect:      f.flag(),
				HasPolicies:    f.flag(),
				HasLargeValues: f.flag(),
				HasChildren:    f.flag(),
			}
		}
	}
	return facts, nil
}
