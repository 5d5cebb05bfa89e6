package server

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The server puts the structure of a table together as JSON. In the queries below, t is the table, and tree has it with all its
// partitions. A partition's own indexes and constraints are listed, and not those that it has from its parent.

// nameOf returns SQL for a [tablestream.Name].
func nameOf(namespace, name string) string {
	return "json_build_object('namespace', (SELECT nspname FROM pg_namespace WHERE oid = " + namespace + "), 'table', " + name + ")"
}

// columnNames returns SQL for the names of some columns, in the order of their numbers in an array.
func columnNames(table, numbers string) string {
	return "(SELECT json_agg(attname ORDER BY place) FROM unnest(" + numbers + ") WITH ORDINALITY AS listed (number, place) " +
		"JOIN pg_attribute ON attrelid = " + table + " AND attnum = number)"
}

// numbersIn returns SQL for the numbers of the columns in a stored expression.
func numbersIn(expression string) string {
	return `ARRAY(SELECT DISTINCT m[1]::int2 FROM regexp_matches(` + expression + `::text, ':varattno (\d+)', 'g') m ORDER BY 1)`
}

// routinesOf returns SQL for the names of the functions of users that an object calls.
func routinesOf(catalog, object string) string {
	return "(SELECT json_agg(DISTINCT refobjid::regproc::text) FROM pg_depend used WHERE classid = '" + catalog + "'::regclass " +
		"AND objid = " + object + " AND refclassid = 'pg_proc'::regclass AND NOT EXISTS (" +
		"SELECT FROM pg_depend WHERE classid = used.refclassid AND objid = used.refobjid AND deptype = 'e'))"
}

func labelsOf(enum string) string {
	return "(SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = " + enum + ")"
}

var structureColumns = `
SELECT json_agg(json_build_object(
	'name', a.attname, 'type', format_type(a.atttypid, a.atttypmod), 'labels', ` + labelsOf("a.atttypid") + `,
	'collation', CASE WHEN a.attcollation <> y.typcollation THEN a.attcollation::regcollation::text END,
	'loose', y.typname = 'citext' OR EXISTS (SELECT FROM pg_collation WHERE oid = a.attcollation AND NOT collisdeterministic),
	'not_null', a.attnotnull, 'identity', CASE a.attidentity WHEN 'a' THEN 'ALWAYS' WHEN 'd' THEN 'BY DEFAULT' END,
	CASE a.attgenerated WHEN '' THEN 'default' ELSE 'generated' END, CASE WHEN d.oid IS NOT NULL THEN json_build_object(
		'sql', pg_get_expr(d.adbin, d.adrelid), 'columns', ` + columnNames("t.oid", numbersIn("d.adbin")) + `,
		'routines', ` + routinesOf("pg_attrdef", "d.oid") + `) END,
	'virtual', a.attgenerated = 'v', 'comment', col_description(t.oid, a.attnum)) ORDER BY a.attnum)
FROM pg_attribute a JOIN pg_type y ON y.oid = a.atttypid LEFT JOIN pg_attrdef d ON d.adrelid = t.oid AND d.adnum = a.attnum
WHERE a.attrelid = t.oid AND a.attnum > 0 AND NOT a.attisdropped`

var structureIndexes = `
SELECT json_agg(json_build_object(
	'name', c.relname, 'partition', tree.partition, 'primary', i.indisprimary, 'unique', i.indisunique, 'constraint', k.oid IS NOT NULL,
	'sql', COALESCE(pg_get_constraintdef(k.oid), substr(pg_get_indexdef(c.oid), 1 + length(format('CREATE %sINDEX %I ON %s%s ',
		CASE WHEN i.indisunique THEN 'UNIQUE ' END, c.relname, CASE c.relkind WHEN 'I' THEN 'ONLY ' END, tree.oid::regclass)))),
	'columns', ` + columnNames("tree.oid", "i.indkey::int2[] || "+numbersIn("concat(i.indexprs, i.indpred)")) + `,
	'routines', ` + routinesOf("pg_class", "c.oid") + `,
	'method', CASE WHEN i.indisexclusion THEN 'exclusion' WHEN m.amname NOT IN ('btree', 'hash') THEN m.amname END,
	'parts', (
		SELECT json_agg(json_build_object('column', attname, 'descending', i.indoption[n] & 1 = 1,
			'sql', CASE WHEN attname IS NULL THEN pg_get_indexdef(c.oid, n + 1, false) END) ORDER BY n)
		FROM generate_series(0, i.indnkeyatts - 1) n LEFT JOIN pg_attribute ON attrelid = tree.oid AND attnum = i.indkey[n]),
	'where', pg_get_expr(i.indpred, tree.oid),
	'comment', COALESCE(obj_description(k.oid, 'pg_constraint'), obj_description(c.oid, 'pg_class'))) ORDER BY tree.place, c.relname)
FROM tree JOIN pg_index i ON i.indrelid = tree.oid JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_am m ON m.oid = c.relam
LEFT JOIN pg_constraint k ON k.conindid = c.oid AND k.conrelid = tree.oid AND k.contype IN ('p', 'u', 'x')
WHERE (i.indisvalid OR c.relkind = 'I') AND NOT c.relispartition`

var structureChecks = `
SELECT json_agg(json_build_object(
	'name', k.conname, 'partition', tree.partition, 'sql', pg_get_expr(k.conbin, tree.oid), 'no_inherit', k.connoinherit,
	'columns', ` + columnNames("tree.oid", "k.conkey") + `, 'routines', ` + routinesOf("pg_constraint", "k.oid") + `,
	'not_valid', NOT k.convalidated, 'comment', obj_description(k.oid, 'pg_constraint')) ORDER BY tree.place, k.conname)
FROM tree JOIN pg_constraint k ON k.conrelid = tree.oid
WHERE k.contype = 'c' AND (tree.oid = t.oid OR k.coninhcount = 0) AND ` + isEnforced

// isEnforced works before PostgreSQL 18 too, which has added the column.
const isEnforced = `COALESCE(to_jsonb(k) ->> 'conenforced', 'true') = 'true'`

var structureForeignKeys = `
SELECT json_agg(json_build_object(
	'name', k.conname, 'partition', tree.partition, 'columns', ` + columnNames("tree.oid", "k.conkey") + `,
	'parent', ` + nameOf("p.relnamespace", "p.relname") + `, 'parent_columns', ` + columnNames("p.oid", "k.confkey") + `,
	'match', CASE k.confmatchtype WHEN 'f' THEN 'FULL' END,
	'on_update', substring(tail FROM ' ON UPDATE (CASCADE|RESTRICT|SET NULL|SET DEFAULT)'),
	'on_delete', substring(tail FROM ' ON DELETE ((?:CASCADE|RESTRICT|SET NULL|SET DEFAULT)(?: \(.*\))?)'),
	'deferral', CASE WHEN k.condeferred THEN 'DEFERRABLE INITIALLY DEFERRED' WHEN k.condeferrable THEN 'DEFERRABLE' END,
	'not_valid', NOT k.convalidated, 'comment', obj_description(k.oid, 'pg_constraint')) ORDER BY tree.place, k.conname)
FROM tree JOIN pg_constraint k ON k.conrelid = tree.oid JOIN pg_class p ON p.oid = k.confrelid,
	substring(pg_get_constraintdef(k.oid) FROM ' REFERENCES .*') tail
WHERE k.contype = 'f' AND k.conparentid = 0 AND ` + isEnforced

var structurePartitioning = `
SELECT json_build_object(
	'sql', pg_get_partkeydef(t.oid),
	'columns', (
		SELECT json_agg(DISTINCT attname) FROM tree JOIN pg_partitioned_table p ON p.partrelid = tree.oid
		JOIN pg_attribute ON attrelid = tree.oid AND attnum = ANY (p.partattrs::int2[] || ` + numbersIn("p.partexprs") + `)),
	'partitions', (
		SELECT json_agg(json_build_object('name', tree.partition, 'parent', parent.partition,
			'bound', pg_get_expr(c.relpartbound, c.oid), 'key', pg_get_partkeydef(c.oid)) ORDER BY tree.place)
		FROM tree JOIN pg_class c USING (oid) JOIN tree parent ON parent.oid = tree.parent))
WHERE t.relkind = 'p'`

// multirangeOf is the multirange of the range r. It also works before PostgreSQL 14, which has added the column.
const multirangeOf = `(to_jsonb(r) ->> 'rngmultitypid')::oid`

// rangeDefinition leaves out the options that need objects of users, which a target may lack, and the usual name of a
// multirange that the table does not use, since an older target knows no multiranges.
const rangeDefinition = `
SELECT concat('RANGE (subtype = ', format_type(rngsubtype, NULL),
	(SELECT ', collation = ' || rngcollation::regcollation FROM pg_type
		WHERE oid = rngsubtype AND typcollation <> rngcollation AND rngcollation < 16384),
	CASE WHEN rngsubdiff::oid BETWEEN 1 AND 16383 THEN ', subtype_diff = ' || rngsubdiff END,
	(SELECT ', multirange_type_name = ' || format_type(oid, NULL) FROM pg_type WHERE oid = ` + multirangeOf + `
		AND (oid IN (SELECT oid FROM used_types) OR typnamespace <> y.typnamespace OR typname <> CASE WHEN y.typname ~ 'range'
			THEN regexp_replace(y.typname, 'range', 'multirange') ELSE y.typname || '_multirange' END)), ')')
FROM pg_range r WHERE rngtypid = y.oid`

// A deeper type is one that another is made of.
var structureTypes = `
SELECT json_agg(json_build_object(
	'name', ` + nameOf("y.typnamespace", "y.typname") + `, 'declared', format_type(y.oid, NULL), 'labels', ` + labelsOf("y.oid") + `,
	'kind', CASE y.typtype WHEN 'e' THEN 'enum' WHEN 'd' THEN 'domain' END,
	'sql', CASE y.typtype
		WHEN 'd' THEN concat(format_type(y.typbasetype, y.typtypmod),
			(SELECT ' COLLATE ' || y.typcollation::regcollation FROM pg_type WHERE oid = y.typbasetype AND typcollation <> y.typcollation),
			' DEFAULT ' || pg_get_expr(y.typdefaultbin, 0), CASE WHEN y.typnotnull THEN ' NOT NULL' END)
		WHEN 'r' THEN (` + rangeDefinition + `)
		WHEN 'c' THEN (
			SELECT '(' || string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum) || ')'
			FROM pg_attribute WHERE attrelid = y.typrelid AND attnum > 0 AND NOT attisdropped) END,
	'checks', (
		SELECT json_agg(json_build_object('name', conname, 'sql', pg_get_expr(conbin, 0), 'not_valid', NOT convalidated) ORDER BY conname)
		FROM pg_constraint WHERE contypid = y.oid AND contype = 'c'),
	'comment', obj_description(y.oid, 'pg_type')) ORDER BY used.depth DESC, y.oid)
FROM (SELECT oid, max(depth) AS depth FROM used_types GROUP BY oid) used JOIN pg_type y USING (oid)
WHERE y.oid >= 16384 AND y.typtype IN ('e', 'd', 'r', 'c') AND NOT EXISTS (SELECT FROM pg_class WHERE oid = y.typrelid AND relkind <> 'c')
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_type'::regclass AND objid = y.oid AND deptype = 'e')`

var structureExtensions = `
SELECT json_agg(` + nameOf("extnamespace", "extname") + ` ORDER BY oid) FROM pg_extension WHERE oid IN (
	SELECT e.refobjid FROM pg_depend e WHERE e.deptype = 'e' AND (e.classid, e.objid) IN (
		SELECT 'pg_type'::regclass::oid, oid FROM used_types
		UNION ALL
		SELECT refclassid, refobjid FROM pg_depend WHERE (classid, objid) IN (
			SELECT 'pg_class'::regclass::oid, indexrelid FROM tree JOIN pg_index ON indrelid = tree.oid
			UNION ALL SELECT 'pg_constraint'::regclass::oid, k.oid FROM tree JOIN pg_constraint k ON conrelid = tree.oid
			UNION ALL SELECT 'pg_attrdef'::regclass::oid, oid FROM pg_attrdef WHERE adrelid = t.oid)))`

// A column uses the sequences that it owns, and those that its default names.
var structureSequences = `
SELECT json_agg(json_build_object(
	'name', ` + nameOf("c.relnamespace", "c.relname") + `, 'column', attname, 'owned', used.is_owned, 'type', format_type(seqtypid, NULL),
	'options', format('START WITH %s INCREMENT BY %s MINVALUE %s MAXVALUE %s CACHE %s %sCYCLE',
		seqstart, seqincrement, seqmin, seqmax, seqcache, CASE WHEN NOT seqcycle THEN 'NO ' END)) ORDER BY attnum, c.oid)
FROM (
	SELECT oid, number, bool_or(is_owned) AS is_owned FROM (
		SELECT objid, refobjsubid, true FROM pg_depend
		WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = t.oid AND deptype IN ('a', 'i')
		UNION ALL
		SELECT refobjid, adnum, false FROM pg_attrdef d JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
		WHERE adrelid = t.oid AND refclassid = 'pg_class'::regclass
	) AS uses (oid, number, is_owned) GROUP BY 1, 2
) used JOIN pg_sequence ON seqrelid = used.oid JOIN pg_class c ON c.oid = used.oid
JOIN pg_attribute ON attrelid = t.oid AND attnum = used.number`

const structureOmissions = `
SELECT json_agg(json_build_object('object', object, 'of_database', is_of_database,
	'reason', CASE WHEN is_of_database THEN 'only a cutover with schema: database copies ' ELSE 'pipelines copy no ' END || kind)
	ORDER BY kind, object) FROM (
	SELECT 'trigger ' || tgname, 'triggers' FROM tree JOIN pg_trigger ON tgrelid = tree.oid WHERE NOT tgisinternal AND tgparentid = 0
	UNION SELECT 'rule ' || rulename, 'rules of the query rewriter' FROM pg_rewrite WHERE ev_class = t.oid
	UNION SELECT 'policy ' || polname, 'row security policies' FROM pg_policy WHERE polrelid = t.oid
	UNION SELECT 'FORCE ROW LEVEL SECURITY', 'row security for the owner of a table' WHERE t.relforcerowsecurity
	UNION SELECT 'statistics ' || stxname, 'extended statistics' FROM pg_statistic_ext WHERE stxrelid = t.oid
	UNION SELECT 'the grants', 'privileges' FROM aclexplode(t.relacl) WHERE grantee NOT IN (t.relowner, to_regrole(quote_ident(current_user)))
	UNION SELECT 'the storage parameters', 'storage parameters' WHERE t.reloptions IS NOT NULL
	UNION SELECT 'the inheritance', 'inheritance' FROM pg_inherits WHERE inhrelid = t.oid AND NOT t.relispartition
	UNION SELECT 'constraint ' || conname, 'constraints that are not enforced' FROM pg_constraint k
		WHERE conrelid = t.oid AND NOT ` + isEnforced + `
) AS omitted (object, kind), LATERAL (SELECT kind NOT LIKE 'constraints %') AS copied (is_of_database)`

// Printing a definition takes a lock on its table, so a table that is locked against readers is left out. The tree does not come
// from pg_partition_tree for the same reason.
var structuresQuery = `
SELECT t.oid, (
	WITH RECURSIVE members (oid, parent, depth) AS (
		SELECT t.oid, 0::oid, 0
		UNION ALL
		SELECT inhrelid, inhparent, depth + 1 FROM members JOIN pg_inherits h ON inhparent = members.oid
		WHERE t.relkind = 'p' AND NOT ` + isDetaching + `
	), tree AS (
		SELECT oid, parent, row_number() OVER (ORDER BY depth, relname, oid) AS place,
			CASE WHEN depth > 0 THEN ` + nameOf("relnamespace", "relname") + ` END AS partition
		FROM members JOIN pg_class USING (oid)
	), used_types (oid, depth) AS (
		SELECT atttypid, 0 FROM pg_attribute WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped
		UNION
		SELECT part.oid, depth + 1 FROM used_types JOIN pg_type y USING (oid), LATERAL (
			SELECT greatest(y.typbasetype, y.typelem)
			UNION SELECT atttypid FROM pg_attribute WHERE attrelid = y.typrelid AND attnum > 0
			UNION SELECT rngtypid FROM pg_range r WHERE y.typtype = 'm' AND ` + multirangeOf + ` = y.oid
			UNION SELECT rngsubtype FROM pg_range WHERE rngtypid = y.oid) AS part (oid)
		WHERE y.oid >= 16384 AND part.oid <> 0
	)
	SELECT json_strip_nulls(json_build_object(
		'comment', obj_description(t.oid, 'pg_class'), 'columns', (` + structureColumns + `), 'indexes', (` + structureIndexes + `),
		'checks', (` + structureChecks + `), 'foreign_keys', (` + structureForeignKeys + `),
		'partitioning', (` + structurePartitioning + `), 'types', (` + structureTypes + `),
		'extensions', (` + structureExtensions + `), 'sequences', (` + structureSequences + `),
		'row_security', NULLIF(t.relrowsecurity, false), 'omissions', (` + structureOmissions + `)))
	WHERE NOT EXISTS (SELECT FROM tree WHERE oid = ANY (locked.oids)))
FROM pg_class t, (
	SELECT array_agg(relation) FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND locktype = 'relation'
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database())) AS locked (oids)
WHERE t.oid IN `

// Structures returns the full schemas of tables by their OIDs. Those of tables that are gone or locked are missing.
func (c *Conn) Structures(oids []uint32) (map[uint32]*tablestream.Structure, error) {
	structures := map[uint32]*tablestream.Structure{}
	for some := range slices.Chunk(oids, 500) {
		rows, err := c.Query(structuresQuery + "(" + join(some, formatOID) + ")")
		if Code(err) == CodeLockTimeout {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("reading the indexes and constraints of tables: %w", err)
		}

		for _, row := range rows {
			f := fields(row)
			oid, text := f.oid(), f.text()
			if text == "" {
				continue
			}
			structures[oid] = &tablestream.Structure{Dialect: tablestream.PostgreSQL}
			if err := json.Unmarshal([]byte(text), structures[oid]); err != nil {
				return nil, fmt.Errorf("reading the indexes and constraints of table %d: %w", oid, err)
			}
		}
	}
	return structures, nil
}

// Each change of a catalog's row gives it another xmin, or removes it. Temporary tables come and go, and do not count.
const catalogVersionQuery = `
WITH lasting AS (SELECT oid, xmin AS writer FROM pg_class WHERE oid >= 16384 AND relpersistence <> 't')
SELECT count(*) || ' ' || sum(hashtext(writer::text)) FROM (
	SELECT writer FROM lasting
	UNION ALL SELECT pg_attribute.xmin FROM pg_attribute JOIN lasting ON lasting.oid = attrelid WHERE attnum > 0
	UNION ALL SELECT pg_attrdef.xmin FROM pg_attrdef JOIN lasting ON lasting.oid = adrelid
	UNION ALL SELECT pg_index.xmin FROM pg_index JOIN lasting ON lasting.oid = indrelid
	UNION ALL SELECT pg_sequence.xmin FROM pg_sequence JOIN lasting ON lasting.oid = seqrelid
	UNION ALL SELECT pg_depend.xmin FROM pg_depend JOIN lasting ON lasting.oid = objid WHERE classid = 'pg_class'::regclass
	UNION ALL SELECT xmin FROM pg_constraint WHERE contypid <> 0 OR conrelid IN (SELECT oid FROM lasting)
	UNION ALL SELECT xmin FROM pg_description WHERE objoid >= 16384
	UNION ALL SELECT xmin FROM pg_type WHERE typtype IN ('d', 'e')
	UNION ALL SELECT xmin FROM pg_enum
	UNION ALL SELECT xmin FROM pg_trigger
	UNION ALL SELECT xmin FROM pg_policy
) AS catalog_rows`

// CatalogVersion returns a text that changes whenever the result of Structures may.
func (c *Conn) CatalogVersion() (string, error) {
	return c.Value(catalogVersionQuery)
}

// SequenceValue returns the state of a sequence, without its table and column.
func (c *Conn) SequenceValue(name tablestream.Name) (value tablescan.Sequence, err error) {
	row, err := firstRow(c.Query("SELECT " + sequenceSelection(name)))
	if Code(err) == CodeNoPrivilege {
		return value, fmt.Errorf("reading sequence %s: %w. Run GRANT SELECT ON ALL SEQUENCES IN SCHEMA %s TO %s",
			name, err, QuoteName(name.Namespace), QuoteName(c.target.User))
	} else if err != nil {
		return value, fmt.Errorf("reading sequence %s: %w", name, err)
	}
	return parseSequence(name, *row), nil
}

// SequenceValues is like SequenceValue for some sequences.
func (c *Conn) SequenceValues(names []tablestream.Name) (values []tablescan.Sequence, _ error) {
	const sequencesPerQuery = 64 // each takes a lock
	for some := range slices.Chunk(names, sequencesPerQuery) {
		queries := make([]string, len(some))
		for i, name := range some {
			queries[i] = fmt.Sprintf("SELECT %d, %s", i, sequenceSelection(name))
		}

		rows, err := c.Query(strings.Join(queries, " UNION ALL ") + " ORDER BY 1")
		for i, name := range some {
			if err == nil && len(rows) == len(some) {
				values = append(values, parseSequence(name, fields(rows[i][1:])))
				continue
			}

			value, err := c.SequenceValue(name) // its error names the sequence
			if err != nil {
				return nil, err
			}
			values = append(values, value)
		}
	}
	return values, nil
}

// sequenceSelection returns what follows SELECT in the query for the state of a sequence.
func sequenceSelection(name tablestream.Name) string {
	quoted := QuoteTable(sourcedb.TableID{Namespace: name.Namespace, Name: name.Table})
	return "last_value, is_called, seqincrement FROM " + quoted + ", pg_sequence " +
		"WHERE seqrelid = " + QuoteText(quoted) + "::regclass"
}

func parseSequence(name tablestream.Name, row fields) tablescan.Sequence {
	last, isCalled, increment := big.NewInt(row.number()), row.flag(), big.NewInt(row.number())
	value := tablescan.Sequence{Name: name, Next: last.String()}
	if isCalled {
		value.Last, value.Next = last.String(), increment.Add(last, increment).String()
	}
	return value
}

// otherObjectsQuery lists the objects in the schemas of some tables that belong to no extension and no table.
const otherObjectsQuery = `
SELECT DISTINCT nspname, name, kind FROM (
	SELECT 'pg_proc'::regclass, oid, pronamespace, proname || '()', 'functions and procedures' FROM pg_proc
	UNION ALL
	SELECT 'pg_class'::regclass, oid, relnamespace, relname, 'views' FROM pg_class WHERE relkind IN ('v', 'm')
	UNION ALL
	SELECT 'pg_class'::regclass, oid, relnamespace, relname, 'sequences that no column uses' FROM pg_class c WHERE relkind = 'S'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'a')
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_attrdef'::regclass AND refobjid = c.oid)
	UNION ALL
	SELECT 'pg_type'::regclass, oid, typnamespace, typname, 'types that no column has' FROM pg_type y WHERE typtype IN ('d', 'e')
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid IN ('pg_class'::regclass, 'pg_type'::regclass) AND deptype = 'n'
			AND refclassid = 'pg_type'::regclass AND refobjid IN (y.oid, y.typarray))
) AS o (catalog, oid, namespace, name, kind) JOIN pg_namespace n ON n.oid = o.namespace
WHERE NOT EXISTS (SELECT FROM pg_depend WHERE classid = o.catalog AND objid = o.oid AND deptype IN ('e', 'i'))
	AND o.namespace IN (SELECT relnamespace FROM pg_class WHERE oid = ANY ('{OIDS}'))
ORDER BY 3, 1, 2`

// OtherObjects returns the views, routines, sequences and types beside some tables that no replica gets.
func (c *Conn) OtherObjects(oids []uint32) (omissions []sourcedb.Omission, err error) {
	rows, err := c.Query(strings.Replace(otherObjectsQuery, "OIDS", join(oids, formatOID), 1))
	for _, row := range rows {
		f := fields(row)
		omissions = append(omissions, sourcedb.Omission{
			Table:  sourcedb.TableID{Namespace: f.text(), Name: f.text()},
			Reason: "only schema: database copies " + f.text(),
		})
	}
	return omissions, err
}
