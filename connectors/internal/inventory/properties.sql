-- Each row is a dbobjects.Object. pg_dump has most of these within CREATE TABLE or CREATE DATABASE, which a target does not run.
, tables AS (
	SELECT *, 'ALTER TABLE ONLY ' || name AS alter_table FROM relations WHERE relkind IN ('r', 'p')
), database AS (
	SELECT * FROM pg_database WHERE datname = current_database()
), of_tables (kind, identity, root, sql, more) AS (
	SELECT kind, 'table ' || name, root, alter_table || clause, NULL::jsonb FROM tables t, LATERAL (VALUES
		('the row level security of', CASE WHEN relrowsecurity THEN ' ENABLE ROW LEVEL SECURITY' END),
		('FORCE ROW LEVEL SECURITY on', CASE WHEN relforcerowsecurity THEN ' FORCE ROW LEVEL SECURITY' END),
		('the replica identity of', ' REPLICA IDENTITY ' || CASE relreplident WHEN 'f' THEN 'FULL' WHEN 'n' THEN 'NOTHING' END),
		('the type of', ' OF ' || NULLIF(reloftype, 0)::regtype),
		('the access method of', (SELECT format(' SET ACCESS METHOD %I', amname) FROM pg_am WHERE oid = relam AND amname <> 'heap')),
		('the storage parameters of', (
			SELECT ' SET (' || string_agg(format('%s%I = %L', prefix, option_name, option_value), ', ') || ')' FROM (
				SELECT '', t.reloptions UNION ALL SELECT 'toast.', reloptions FROM pg_class WHERE oid = t.reltoastrelid
			) AS lists (prefix, options), pg_options_to_table(options)))) AS v (kind, clause)
	WHERE clause IS NOT NULL
	UNION ALL
	SELECT 'the access method of', 'materialized view ' || name, NULL,
		format('ALTER MATERIALIZED VIEW %s SET ACCESS METHOD %I', name, amname), jsonb_build_object('needs', ARRAY['materialized view ' || name])
	FROM relations JOIN pg_am m ON m.oid = relam WHERE relkind = 'm' AND amname <> 'heap'
	UNION ALL
	-- A target creates each partition like its table, and turns row level security on for all of them.
	SELECT kind, format('column %s.%I', name, a.attname), root, format('%s ALTER %I %s', statement, a.attname, clause),
		jsonb_build_object('detail', is_detail, 'uses', ARRAY[jsonb_build_object('table', root, 'name', a.attname)])
	FROM tables t JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum > 0 AND NOT a.attisdropped
	JOIN pg_attribute top ON top.attrelid = pg_partition_root(t.oid) AND top.attname = a.attname
	LEFT JOIN pg_attrdef own ON own.adrelid = t.oid AND own.adnum = a.attnum
	LEFT JOIN pg_attrdef usual ON usual.adrelid = top.attrelid AND usual.adnum = top.attnum, LATERAL (VALUES
		('the NOT NULL of', 'ALTER TABLE ' || name, 'SET NOT NULL', false, a.attnotnull AND NOT top.attnotnull),
		('the own default of', alter_table, COALESCE('SET DEFAULT ' || pg_get_expr(own.adbin, t.oid), 'DROP DEFAULT'), true,
			a.attgenerated = '' AND pg_get_expr(own.adbin, t.oid) IS DISTINCT FROM pg_get_expr(usual.adbin, top.attrelid))
	) AS v (kind, statement, clause, is_detail, differs)
	WHERE t.relispartition AND differs
	UNION ALL
	SELECT 'DISABLE ROW LEVEL SECURITY on', 'table ' || name, root, alter_table || ' DISABLE ROW LEVEL SECURITY', NULL
	FROM tables t JOIN pg_class top ON top.oid = pg_partition_root(t.oid) WHERE top.relrowsecurity AND NOT t.relrowsecurity
	UNION ALL
	-- A target names the indexes of a partition itself.
	SELECT 'the name of', 'index ' || c.oid::regclass, root, format('DO %L', format(
		$$BEGIN EXECUTE (SELECT 'ALTER INDEX ' || relid || %L FROM pg_partition_tree(%L) JOIN pg_index ON indexrelid = relid $$
			|| 'WHERE indrelid = %L::regclass); END', format(' RENAME TO %I', c.relname), pg_partition_root(c.oid), name)),
		jsonb_build_object('detail', true, 'needs', ARRAY['index ' || c.oid::regclass])
	FROM tables t JOIN pg_index ON indrelid = t.oid JOIN pg_class c ON c.oid = indexrelid WHERE c.relispartition
	UNION ALL
	SELECT kind, 'table ' || name, root, alter_table || clause || quote_ident(c.relname),
		jsonb_build_object('needs', ARRAY['index ' || c.oid::regclass])
	FROM tables t JOIN pg_index ON indrelid = t.oid JOIN pg_class c ON c.oid = indexrelid, LATERAL (VALUES
		('the replica identity of', ' REPLICA IDENTITY USING INDEX ', indisreplident),
		('the clustering index of', ' CLUSTER ON ', indisclustered)) AS v (kind, clause, is_set)
	WHERE is_set
	UNION ALL
	SELECT kind, format('column %s.%I', name, attname), root, format('%s ALTER %I SET %s', alter_table, attname, clause),
		jsonb_build_object('uses', ARRAY[jsonb_build_object('table', root, 'name', attname)])
	FROM tables t JOIN pg_attribute a ON attrelid = t.oid AND attnum > 0 JOIN pg_type y ON y.oid = atttypid, LATERAL (VALUES
		('the statistics target of', 'STATISTICS ' || NULLIF(attstattarget, -1)),
		('the storage of', 'STORAGE ' || CASE NULLIF(attstorage, typstorage)
			WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' WHEN 'x' THEN 'EXTENDED' END),
		('the compression of', 'COMPRESSION ' || CASE to_jsonb(a) ->> 'attcompression' WHEN 'p' THEN 'pglz' WHEN 'l' THEN 'lz4' END),
		-- Some servers keep options of their own there.
		('the options of', (SELECT '(' || string_agg(o, ', ') || ')' FROM unnest(attoptions) o WHERE o ~ '^n_distinct'))
	) AS v (kind, clause)
	WHERE clause IS NOT NULL
	UNION ALL
	-- NOT NULL has a name since PostgreSQL 18. An older target finds none to change.
	SELECT 'the name of', format('NOT NULL on %s.%I', name, attname), root, format('DO %L', format(
		$$BEGIN EXECUTE COALESCE((SELECT %L || quote_ident(conname) || %L FROM pg_constraint JOIN pg_attribute $$
			|| $$ON attrelid = conrelid AND attnum = conkey[1] WHERE conrelid = %L::regclass AND contype = 'n' $$
			|| $$AND attname = %L AND conname <> %L), 'SELECT'); END$$,
		'ALTER TABLE ' || name || ' RENAME CONSTRAINT ', format(' TO %I', conname), name, attname, conname)),
		jsonb_build_object('detail', true)
	FROM tables t JOIN pg_constraint ON conrelid = t.oid JOIN pg_attribute ON attrelid = t.oid AND attnum = conkey[1]
	WHERE contype = 'n' AND coninhcount = 0
	UNION ALL
	SELECT 'the inheritance of', format('table %s from %s', t.name, parent.name), t.root, t.alter_table || ' INHERIT ' || parent.name,
		jsonb_build_object('uses', ARRAY[jsonb_build_object('table', parent.root)])
	FROM tables t JOIN pg_inherits ON inhrelid = t.oid JOIN tables parent ON parent.oid = inhparent WHERE NOT t.relispartition
	UNION ALL
	SELECT 'the default of', 'domain ' || y.oid::regtype, NULL,
		format('ALTER DOMAIN %s %s', y.oid::regtype, COALESCE('SET DEFAULT ' || pg_get_expr(typdefaultbin, 0), 'DROP DEFAULT')),
		jsonb_build_object('detail', true, 'needs', ARRAY['type ' || y.oid::regtype])
	FROM pg_type y JOIN schemas s ON s.oid = typnamespace
	WHERE typtype = 'd' AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = y.tableoid AND objid = y.oid AND deptype = 'e')
	UNION ALL
	-- These have no SQL, since a dump has it. Those of an owner are only listed so that a target is seen to have them.
	SELECT 'the grant of', format('privileges on %s to %s', name, COALESCE(NULLIF(grantee, 0)::regrole::text, 'PUBLIC')), root, NULL,
		jsonb_build_object('of_schema', grantee IN (owner, to_regrole(quote_ident(current_user))))
	FROM (
		SELECT name, root, relowner, COALESCE(relacl, acldefault('r', relowner)) FROM relations WHERE relkind NOT IN ('i', 'I', 'c')
		UNION ALL SELECT name, root, relowner, attacl FROM tables t JOIN pg_attribute ON attrelid = t.oid AND NOT attisdropped
		UNION ALL SELECT format('schema %I', nspname), NULL, nspowner, nspacl FROM schemas
	) AS lists (name, root, owner, acl), aclexplode(acl) GROUP BY name, root, owner, grantee
), settings (identity, role, name, value) AS (
	SELECT option_name || COALESCE(' of role ' || NULLIF(setrole, 0)::regrole, ''), NULLIF(setrole, 0)::regrole, option_name, CASE
		WHEN option_name ~ '^(search_path|temp_tablespaces|\w+_preload_libraries)$' AND option_value <> '' THEN (
			SELECT string_agg(quote_literal(COALESCE(replace(item[1], '""', '"'), item[2])), ', ')
			FROM regexp_matches(option_value, '"((?:[^"]|"")*)"|([^",\s]+)', 'g') item)
		ELSE quote_literal(option_value) END
	FROM database JOIN pg_db_role_setting ON setdatabase = oid, pg_options_to_table(setconfig)
), database_grants AS (
	SELECT * FROM database, aclexplode(COALESCE(datacl, acldefault('d', datdba)))
), of_database (kind, identity, head, tail, is_implied) AS ( -- the name of the database goes between head and tail
	SELECT 'the setting', identity, 'ALTER ' || COALESCE('ROLE ' || role || ' IN ', ''), format('SET %I TO %s', name, value), false
	FROM settings WHERE name <> 'default_transaction_read_only' OR role IS NOT NULL
	UNION ALL
	SELECT 'the comment on', 'the database', 'COMMENT ON ', 'IS ' || quote_literal(description), false
	FROM database JOIN pg_shdescription ON objoid = oid AND classoid = 'pg_database'::regclass WHERE oid >= 16384
	UNION ALL
	SELECT 'the privilege', format('%s on the database for %s', privilege_type, who), format('GRANT %s ON ', privilege_type),
		'TO ' || who, grantee = datdba
	FROM database_grants, COALESCE(NULLIF(grantee, 0)::regrole::text, 'PUBLIC') who
	UNION ALL
	SELECT 'the revocation of', privilege || ' on the database from PUBLIC', format('REVOKE %s ON ', privilege), 'FROM PUBLIC', false
	FROM unnest(ARRAY['CONNECT', 'TEMPORARY']) privilege
	WHERE NOT EXISTS (SELECT FROM database_grants WHERE grantee = 0 AND privilege_type = privilege)
	UNION ALL
	SELECT 'the owner of', 'the database', 'ALTER ', format('OWNER TO %I', rolname), rolsuper
	FROM database JOIN pg_roles r ON r.oid = datdba
), never_copied (kind, identity, reason) AS (
	SELECT 'user mapping', format('for %I on server %I', usename, srvname), 'it may have a password' FROM pg_user_mappings
	UNION ALL
	SELECT 'subscription', quote_ident(subname), 'it may have a password' FROM pg_subscription WHERE subdbid = (SELECT oid FROM database)
	UNION ALL
	SELECT 'the setting', name, 'it would keep the application from writing'
	FROM settings WHERE name = 'default_transaction_read_only' AND role IS NULL AND value ~* '^.(on|t|y|1)'
	UNION ALL
	SELECT 'tablespace', format('%I for %s', spcname, name), 'copies are in the default tablespace'
	FROM relations JOIN pg_tablespace t ON t.oid = reltablespace
	UNION ALL
	SELECT 'the locale', COALESCE(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', split_part(datcollate, '.', 1))
		|| ' with the encoding ' || pg_encoding_to_char(encoding), 'only CREATE DATABASE can set that. Texts may sort in another order'
	FROM database d
	UNION ALL
	SELECT 'the large objects', 'of the database', NULL WHERE EXISTS (SELECT FROM pg_largeobject_metadata)
)
SELECT (jsonb_build_object('kind', kind, 'identity', identity, 'table', root, 'sql', sql) || COALESCE(more, '{}'))::text FROM of_tables
UNION ALL
SELECT json_build_object('kind', kind, 'identity', identity, 'of_schema', is_implied, 'sql', format('DO %L',
	format('BEGIN EXECUTE %L || quote_ident(current_database()) || %L; END', head || 'DATABASE ', ' ' || tail)))::text
FROM of_database
UNION ALL
SELECT json_build_object('kind', kind, 'identity', identity, 'left_out', reason)::text FROM never_copied
