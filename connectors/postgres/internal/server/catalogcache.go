package server

import (
	"fmt"
	"maps"
)

// The WAL says nothing of DDL, so a task reads the catalog every few seconds. With thousands of tables that is costly on both
// sides, although hardly anything changes. But each change of a catalog's row gives it a new xmin. So the server adds up
// hashes of those as stamps, and the session reads again only what has another stamp. If no transaction has ended since,
// it does not even ask for the stamps. A small catalog has no stamps, and is read again once any transaction has ended.

const (
	minStampedTables = 200 // fewer are read faster than their stamps
	oidsPerStamp     = 256 // that is about 40 tables

	surveyStamp = -1 // the key of the stamp for what belongs to no table
)

// VACUUM changes relpages without a new xmin. The size only matters roughly, so a stamp has its logarithm.
const stampsQuery = `
SELECT coalesce(relation::int8 / %d, %d), sum(hashtextextended(version, coalesce(relation::int8, 0))) FROM (
	SELECT oid, xmin || ' ' || ceil(4 * ln(greatest(relpages, 0)::float8 + 1)) FROM pg_class WHERE oid >= 16384
	UNION ALL SELECT attrelid, xmin || ' a' || attnum FROM pg_attribute WHERE attrelid >= 16384 AND attnum > 0
	UNION ALL SELECT indrelid, xmin || ' i' || indexrelid || indisvalid FROM pg_index WHERE indrelid >= 16384
	UNION ALL SELECT inhrelid, xmin || ' h' || inhparent FROM pg_inherits
	UNION ALL SELECT conrelid, xmin || ' c' || oid FROM pg_constraint WHERE contype = 'n'
	UNION ALL SELECT NULL, xmin || ' n' || oid FROM pg_namespace WHERE nspname !~ '^pg_(toast_)?temp_'
	UNION ALL SELECT NULL, xmin || ' p' || oid FROM pg_publication_rel
	UNION ALL SELECT NULL, xmin || ' b' || oid FROM pg_publication
	UNION ALL SELECT NULL, xmin || ' e' || oid FROM pg_enum
	UNION ALL SELECT NULL, 'r' || relowner FROM pg_class GROUP BY relowner HAVING pg_has_role(min(relowner), 'USAGE')%s
) versions (relation, version)
WHERE coalesce(relation, 0) NOT IN (SELECT oid FROM pg_class WHERE relpersistence = 't') GROUP BY 1`

const publishedSchemasStamp = " UNION ALL SELECT NULL, xmin || ' s' || oid FROM pg_publication_namespace"

// catalogCache is what a session has read of the catalog.
type catalogCache struct {
	tableCount int         // in the last survey
	snapshot   *Visibility // nil outside of InSnapshot

	stamps    map[int64]string // by OID, divided by oidsPerStamp
	stampedAt Visibility
	edition   int64 // grows when a stamp changes

	surveyed map[string][][]string // the results of a survey's queries, which hold while no stamp changes
	storage  map[uint32]*Storage
}

// checkCache removes from the cache what has changed, and reports whether the cache may be used now.
func (c *Conn) checkCache() (isUsable bool, err error) {
	cache := &c.cache
	if cache.snapshot == nil {
		return false, nil
	}

	needsStamps := cache.tableCount >= minStampedTables
	isUnchanged := cache.surveyed != nil && !c.IsStandby && cache.snapshot.Equal(cache.stampedAt)
	if isUnchanged && needsStamps == (cache.stamps != nil) {
		return true, nil
	}

	var stamps map[int64]string
	if needsStamps {
		if stamps, err = c.readStamps(); err != nil {
			return false, fmt.Errorf("looking for changes of the catalog: %w", err)
		}
	}
	if stamps == nil || cache.stamps == nil {
		cache.surveyed, cache.storage = map[string][][]string{}, map[uint32]*Storage{}
	}
	if !maps.Equal(stamps, cache.stamps) {
		cache.edition++
		clear(cache.surveyed)
		maps.DeleteFunc(cache.storage, func(oid uint32, _ *Storage) bool {
			key := int64(oid / oidsPerStamp)
			return stamps[key] != cache.stamps[key]
		})
	}

	cache.stamps, cache.stampedAt = stamps, *cache.snapshot
	return true, nil
}

// CatalogEdition returns a number that grows when a stamp of a large catalog changes. It is 0 for a small catalog.
func (c *Conn) CatalogEdition() (edition int64, _ error) {
	if c.cache.tableCount < minStampedTables {
		return 0, nil
	}

	err := c.InSnapshot(func(Visibility) error {
		_, err := c.checkCache()
		return err
	})
	return c.cache.edition, err
}

func (c *Conn) readStamps() (map[int64]string, error) {
	schemas := ""
	if c.Version >= 15 {
		schemas = publishedSchemasStamp
	}

	rows, err := c.Query(fmt.Sprintf(stampsQuery, oidsPerStamp, surveyStamp, schemas))
	stamps := map[int64]string{}
	for _, row := range rows {
		f := fields(row)
		key := f.number()
		stamps[key] = f.text()
	}
	return stamps, err
}

// querySurvey is like Query for a result that only depends on what has a stamp. The rows must not be changed.
func (c *Conn) querySurvey(sql string) ([][]string, error) {
	isCached, err := c.checkCache()
	if err != nil {
		return nil, err
	}
	if rows, isKnown := c.cache.surveyed[sql]; isCached && isKnown {
		return rows, nil
	}

	rows, err := c.Query(sql)
	if isCached && err == nil {
		c.cache.surveyed[sql] = rows
	}
	return rows, err
}

// StorageOf returns the storage of tables by their OIDs. That of a table that does not exist is missing. The values must not
// be changed.
func (c *Conn) StorageOf(oids ...uint32) (map[uint32]*Storage, error) {
	if len(oids) < minStampedTables {
		return c.readStorage(oids)
	}
	if isCached, err := c.checkCache(); err != nil {
		return nil, err
	} else if !isCached {
		return c.readStorage(oids)
	}

	all := make(map[uint32]*Storage, len(oids))
	var unknown []uint32
	for _, oid := range oids {
		if s := c.cache.storage[oid]; s != nil {
			all[oid] = s
		} else {
			unknown = append(unknown, oid)
		}
	}

	read, err := c.readStorage(unknown)
	for oid, s := range read {
		all[oid] = s
		if !s.dependsOnTypes() {
			c.cache.storage[oid] = s
		}
	}
	return all, err
}

// dependsOnTypes reports whether ALTER TYPE can change a storage, which the stamp of its table would not show.
func (s *Storage) dependsOnTypes() bool {
	for _, column := range s.Columns {
		if column.Composites != "" || column.Missing.Type >= FirstUserOID {
			return true
		}
	}
	return false
}
