
-- ======== Types with the schema rows
SELECT coalesce(max(t.oid::regtype::text), ''), current_setting('server_version_num')::int / 10000 FROM pg_extension e JOIN pg_type t ON t.typnamespace = e.extnamespace AND t.typname = 'vector' WHERE e.extname = 'vector'
-- ^ read the server: [null]

-- boolean: BOOLEAN, as a key or compact ["BOOLEAN" "BOOLEAN"], originals false, limits [NoNULCharacters:true]
-- int8: SMALLINT, as a key or compact ["SMALLINT" "SMALLINT"], originals false, limits [NoNULCharacters:true]
-- int64: BIGINT, as a key or compact ["BIGINT" "BIGINT"], originals false, limits [NoNULCharacters:true]
-- float32: REAL, as a key or compact ["REAL" "REAL"], originals true, limits [NoNULCharacters:true]
-- bytes: BYTEA, as a key or compact ["BYTEA" "BYTEA"], originals false, limits [NoNULCharacters:true]
-- string: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [NoNULCharacters:true]
-- instant: TIMESTAMPTZ, as a key or compact ["TIMESTAMPTZ" "TIMESTAMPTZ"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- date: DATE, as a key or compact ["DATE" "DATE"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- time: TIME, as a key or compact ["TIME" "TIME"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- decimal: DECIMAL, as a key or compact ["DECIMAL" "DECIMAL"], originals false, limits [NoNULCharacters:true]
-- decimal(10,2): NUMERIC(10,2), as a key or compact ["NUMERIC(10,2)" "NUMERIC(10,2)"], originals true, limits [NoNULCharacters:true]
-- decimal(70,2): NUMERIC(70,2), as a key or compact ["NUMERIC(70,2)" "NUMERIC(70,2)"], originals true, limits [NoNULCharacters:true]
-- decimal(2000,2): DECIMAL, as a key or compact ["DECIMAL" "DECIMAL"], originals true, limits [NoNULCharacters:true]
-- json: JSON, as a key or compact ["JSONB" "JSON"], originals true, limits [NoNULCharacters:true]
-- json: JSONB, as a key or compact ["JSONB" "JSONB"], originals true, limits [NoNULCharacters:true]
-- xml: XML, as a key or compact ["TEXT" "XML"], originals false, limits [NoNULCharacters:true]
-- struct: JSONB, as a key or compact ["JSONB" "JSONB"], originals false, limits [NoNULCharacters:true]
-- array of xml: XML[], as a key or compact ["TEXT[]" "XML[]"], originals true, limits [NoNULCharacters:true]
-- array of int64: BIGINT[], as a key or compact ["BIGINT[]" "BIGINT[]"], originals true, limits [NoNULCharacters:true]
-- string: TEXT, as a key or compact ["TEXT" "VARCHAR(5)"], originals false, limits [NoNULCharacters:true]
-- instant: TIMESTAMPTZ, as a key or compact ["TIMESTAMPTZ" "TIMESTAMPTZ"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- time: INTERVAL, as a key or compact ["INTERVAL" "INTERVAL"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- enum: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [NoNULCharacters:true]
-- geometry: BYTEA, as a key or compact ["BYTEA" "BYTEA"], originals false, limits [NoNULCharacters:true NoReferenceSystems:true]

-- ======== Types with the schema full
SELECT (current_setting('server_version_num')::int / 10000)::text, COALESCE( (SELECT nspname FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = 'postgis'), (SELECT 'public' FROM pg_available_extensions WHERE name = 'postgis' AND current_setting('is_superuser') = 'on'), '')
SELECT; SET LOCAL session_replication_role = replica
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

-- boolean: BOOLEAN, as a key or compact ["BOOLEAN" "BOOLEAN"], originals false, limits [NoNULCharacters:true]
-- int8: SMALLINT, as a key or compact ["SMALLINT" "SMALLINT"], originals false, limits [NoNULCharacters:true]
-- int64: BIGINT, as a key or compact ["BIGINT" "BIGINT"], originals false, limits [NoNULCharacters:true]
-- float32: REAL, as a key or compact ["REAL" "REAL"], originals true, limits [NoNULCharacters:true]
-- bytes: BYTEA, as a key or compact ["BYTEA" "BYTEA"], originals false, limits [NoNULCharacters:true]
-- string: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [NoNULCharacters:true]
-- instant: TIMESTAMPTZ, as a key or compact ["TIMESTAMPTZ" "TIMESTAMPTZ"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- date: DATE, as a key or compact ["DATE" "DATE"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- time: TIME, as a key or compact ["TIME" "TIME"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- decimal: DECIMAL, as a key or compact ["DECIMAL" "DECIMAL"], originals false, limits [NoNULCharacters:true]
-- decimal(10,2): NUMERIC(10,2), as a key or compact ["NUMERIC(10,2)" "NUMERIC(10,2)"], originals true, limits [NoNULCharacters:true]
-- decimal(70,2): NUMERIC(70,2), as a key or compact ["NUMERIC(70,2)" "NUMERIC(70,2)"], originals true, limits [NoNULCharacters:true]
-- decimal(2000,2): DECIMAL, as a key or compact ["DECIMAL" "DECIMAL"], originals true, limits [NoNULCharacters:true]
-- json: JSON, as a key or compact ["JSONB" "JSON"], originals true, limits [NoNULCharacters:true]
-- json: JSONB, as a key or compact ["JSONB" "JSONB"], originals true, limits [NoNULCharacters:true]
-- xml: XML, as a key or compact ["TEXT" "XML"], originals false, limits [NoNULCharacters:true]
-- struct: JSONB, as a key or compact ["JSONB" "JSONB"], originals false, limits [NoNULCharacters:true]
-- array of xml: XML[], as a key or compact ["TEXT[]" "XML[]"], originals true, limits [NoNULCharacters:true]
-- array of int64: BIGINT[], as a key or compact ["BIGINT[]" "BIGINT[]"], originals true, limits [NoNULCharacters:true]
-- string: VARCHAR(5), as a key or compact ["VARCHAR(5)" "VARCHAR(5)"], originals false, limits [NoNULCharacters:true]
-- instant: TIMESTAMPTZ, as a key or compact ["TIMESTAMPTZ" "TIMESTAMPTZ"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- time: INTERVAL, as a key or compact ["INTERVAL" "INTERVAL"], originals true, limits [NoNULCharacters:true OnlyMicroseconds:true]
-- enum: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [NoNULCharacters:true]
-- geometry: BYTEA, as a key or compact ["BYTEA" "BYTEA"], originals false, limits [NoNULCharacters:true NoReferenceSystems:true]

-- ======== A mirror
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

-- ^ traits: [63,false,true,8,false,20000000]

-- ^ the server: ["originals",false,null]

-- ^ names: ["xmin_",{"namespace":"xmin","table":"xmin"}]

-- ^ names: ["DB_ROW_ID",{"namespace":"DB_ROW_ID","table":"DB_ROW_ID"}]

-- ^ names: ["pg_x",{"namespace":"s_pg_x","table":"pg_x"}]

-- ^ names: ["sqlite_x",{"namespace":"sqlite_x","table":"sqlite_x"}]

-- ^ names: ["_penstock_x",{"namespace":"_penstock_x","table":"t__penstock_x"}]

-- ^ names: ["a😀 ",{"namespace":"a😀 ","table":"a😀 "}]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcategory <> 'A' THEN format_type(a.atttypid, a.atttypmod) ELSE ( WITH RECURSIVE base (id, modifier, brackets, depth) AS ( SELECT a.atttypid, a.atttypmod, '', 0 UNION ALL SELECT COALESCE(e.oid, b.typbasetype), b.typtypmod, CASE WHEN e.oid IS NULL THEN brackets ELSE '[]' END, depth + 1 FROM base JOIN pg_type b ON b.oid = id LEFT JOIN pg_type e ON e.oid = b.typelem AND b.typtype <> 'd' AND e.typtype = 'd' AND e.typcategory <> 'A' WHERE b.typtype = 'd' OR e.oid IS NOT NULL) SELECT format_type(id, modifier) || brackets FROM base ORDER BY depth DESC LIMIT 1) END, NOT (a.attnotnull OR t.typnotnull), a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL, a.attidentity <> '' OR COALESCE(pg_get_expr(d.adbin, d.adrelid) LIKE 'nextval(%', false), a.attgenerated <> '', COALESCE(array_position((i.indkey::int2[])[0:i.indnkeyatts - 1], a.attnum), 0), c.relkind IN ('v', 'm'), true, a.attidentity = 'a' FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped JOIN pg_type t ON t.oid = a.atttypid LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary WHERE c.oid = (SELECT to_regclass($1)) AND c.relkind IN ('r', 'p', 'v', 'm', 'f') ORDER BY a.attnum
-- ^ inspect: [false,{"Revision":0,"Data":null,"IsDamaged":false},null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = 30000; SET LOCAL tcp_keepalives_idle = 20; SET LOCAL tcp_keepalives_interval = 5; SET LOCAL tcp_keepalives_count = 4
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name TEXT PRIMARY KEY, revision BIGINT NOT NULL, state TEXT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_tables"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_tables"''::regclass, who); END LOOP; END'
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid WHERE indexrelid = to_regclass($1) AND indisprimary AND relname IN (SELECT name FROM "public"."_penstock_tables" WHERE state NOT LIKE '%"prepared":true%')
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."mirror" ("id" BIGINT NOT NULL, "name" TEXT, "at" TIMESTAMPTZ)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."mirror"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."mirror"''::regclass, who); END LOOP; END'
commit
-- ^ create for a load

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE current_setting('backend_flush_after', true) = '0'; SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'
COPY "public"."mirror" ("id", "name", "at") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) AND relkind = 'r' AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p')
LOCK TABLE "public"."mirror"
SELECT set_config(name, '256MB', true) FROM pg_settings WHERE name = 'maintenance_work_mem' AND source = 'default' AND (SELECT pg_try_advisory_xact_lock(hashtext('penstock sorts')))
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."mirror" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT relname, c.oid::text, relispartition::text FROM pg_namespace n, unnest($1::text[]) wanted, LATERAL ( SELECT oid, relname, relkind, relispartition FROM pg_class WHERE relname = wanted::name AND relnamespace = n.oid OFFSET 0) c WHERE nspname = ANY (CASE WHEN $2::text = '' THEN current_schemas(true) ELSE ARRAY[$2::text::name] END) AND relkind IN ('r', 'p', 'v', 'm', 'f') AND ($2::text <> '' OR pg_table_is_visible(c.oid))
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = ANY ($1)
-- ^ inspect a group: [2]

SELECT pg_catalog.concat_ws(' ', pg_catalog.current_database(), pg_catalog.to_char(pg_catalog.pg_postmaster_start_time() AT TIME ZONE 'UTC', 'YYYYMMDDHH24MISSUS'))
SELECT COALESCE(max('cluster ' || system_identifier || ' ' || pg_catalog.current_database()), '') FROM pg_catalog.pg_control_system() WHERE EXISTS (SELECT FROM pg_catalog.pg_stat_replication JOIN pg_catalog.pg_stat_activity a USING (pid) WHERE a.datid IS NULL)
SELECT COALESCE(string_agg('subscription ' || slot_name || ' ' || pubname, E'\n'), '') FROM pg_catalog.pg_replication_slots, pg_catalog.pg_publication WHERE database = pg_catalog.current_database()
-- ^ identify the database

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indisprimary OR indisexclusion) AND indrelid IN (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)) LIMIT 1
INSERT INTO "public"."mirror" ("id", "name", "at") SELECT v.c1::bigint, v.c2::text, v.c3::timestamp with time zone FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "name" = excluded."name", "at" = excluded."at"
INSERT INTO "public"."mirror" ("id", "name") SELECT v.c1::bigint, v.c2::text FROM (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v ON CONFLICT ("id") DO UPDATE SET "name" = excluded."name"
DELETE FROM "public"."mirror" AS t USING (SELECT unnest($1) AS c1) AS v WHERE t."id" = v.c1::bigint
commit
-- ^ upsert, patch and delete

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT FROM (SELECT unnest($1) AS c1) AS v WHERE EXISTS (SELECT FROM "public"."mirror" AS t WHERE t."id" = v.c1::bigint OFFSET 0) LIMIT 1
INSERT INTO "public"."mirror" ("id", "name", "at") SELECT v. ... 9a57227c
commit
-- ^ upsert a backlog

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT conname, conrelid::regclass::text, (conrelid = confrelid)::text, ( SELECT string_agg(format('c.%I = t.%I', c.attname, t.attname), ' AND ') FROM unnest(conkey, confkey) AS k (child, parent) JOIN pg_attribute c ON c.attrelid = conrelid AND c.attnum = k.child JOIN pg_attribute t ON t.attrelid = confrelid AND t.attnum = k.parent) FROM pg_constraint WHERE contype = 'f' AND confrelid = $1::regclass AND conparentid = 0 ORDER BY conname
TRUNCATE "public"."mirror"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ truncate

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT conname FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND pg_relation_size(conrelid) = 0
ALTER TABLE "public"."mirror" DROP CONSTRAINT "mirror_pkey"
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
COPY "public"."mirror" ("id", "name", "at") FROM STDIN (FORMAT binary)
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ spool

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."mirror"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."mirror" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
INSERT INTO "public"."mirror" ("id", "name", "at") SELECT v. ... 9a57227c
commit
-- ^ upsert

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
-- ^ check the columns: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
commit
WITH RECURSIVE family (id) AS ( SELECT to_regclass($1)::oid UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = id) SELECT EXISTS (SELECT FROM family JOIN pg_class c ON c.oid = id WHERE relhasrules OR relkind = 'f' OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = id))
-- ^ can it be compared: ["",null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
-- ^ can it be read in ranges: [1,null]

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
-- ^ audit: [null,null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
-- ^ compare exactly with postgresql

-- ^ compare exactly with mysql

SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SELECT "id", "name", "at" FROM "public"."mirror"
-- ^ scan: [["1 2020-01-02T12:00:00Z","2 2020-01-02T12:00:00Z"],null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
ALTER TABLE "public"."mirror" DROP COLUMN "at"
ALTER TABLE "public"."mirror" RENAME COLUMN "name" TO "_penstock_name"
ALTER TABLE "public"."mirror" RENAME COLUMN "_penstock_name" TO "title"
ALTER TABLE "public"."mirror" ADD COLUMN "size" INT DEFAULT '7'
ALTER TABLE "public"."mirror" ALTER COLUMN "size" DROP DEFAULT
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ drop, rename and fill columns

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
ALTER TABLE "public"."mirror" ALTER COLUMN "size" TYPE BIGINT USING "size"::BIGINT
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ change a type: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_ee957a63"
CREATE TABLE "public"."_penstock_new_ee957a63" ("id" BIGINT NOT NULL, "title" TEXT, "size" BIGINT)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_ee957a63"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_ee957a63"''::regclass, who); END LOOP; END'
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage mirror

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_ee957a63" ("id", "title", "size") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_ee957a63"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_ee957a63" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid = t.relnamespace, pg_class n WHERE t.oid = $1::regclass AND n.oid = $2::regclass AND pg_table_size(n.oid) >= $3 AND (t.relkind, t.relowner, t.relam, t.reltablespace, t.relpersistence, t.relreplident, t.relrowsecurity, t.relforcerowsecurity) = (n.relkind, n.relowner, n.relam, n.reltablespace, n.relpersistence, n.relreplident, false, false) AND t.reloptions IS NULL AND NOT EXISTS (SELECT FROM aclexplode(t.relacl) WHERE grantor <> t.relowner) AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = t.oid) AND NOT EXISTS (SELECT FROM pg_seclabel WHERE objoid = t.oid) AND NOT EXISTS (SELECT FROM pg_description WHERE objoid = t.oid) AND NOT EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = s.nspname AND tablename = t.relname) AND NOT EXISTS ( SELECT FROM pg_attribute a JOIN pg_type y ON y.oid = a.atttypid WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped AND (attacl IS NOT NULL OR attoptions::text LIKE '%n_distinct%' OR attstattarget >= 0 OR attstorage <> typstorage OR attcollation <> typcollation)) AND NOT EXISTS ( SELECT FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid AND (indisclustered OR NOT indisvalid OR i.reltablespace <> t.reltablespace OR obj_description(i.oid, 'pg_class') IS NOT NULL)) AND NOT EXISTS ( SELECT FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = t.oid AND deptype <> 'i' AND NOT (classid = 'pg_class'::regclass AND objid IN (SELECT indexrelid FROM pg_index WHERE indrelid = t.oid)) AND NOT (classid = 'pg_constraint'::regclass AND objid IN (SELECT oid FROM pg_constraint WHERE conrelid = t.oid AND contype IN ('p', 'n'))))
LOCK TABLE "public"."mirror" IN SHARE ROW EXCLUSIVE MODE
LOCK TABLE "public"."_penstock_new_ee957a63" IN ACCESS EXCLUSIVE MODE
SELECT i.relname, CASE WHEN indisprimary THEN 'PRIMARY' ELSE kind END, substr(pg_get_indexdef(i.oid), length(format('CREATE %sINDEX %I ON %I.%I ', kind, i.relname, s.nspname, t.relname))) FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_class t ON t.oid = indrelid JOIN pg_namespace s ON s.oid = t.relnamespace, LATERAL (SELECT CASE WHEN indisunique THEN 'UNIQUE ' ELSE '' END) AS k (kind) WHERE indrelid = $1::regclass
SELECT i.relname, CASE WHEN indisprimary THEN 'PRIMARY' ELSE ... 5d6b3e47
CREATE INDEX RANDOM ON "public"."_penstock_new_ee957a63" USING btree (size)
SET LOCAL lock_timeout = '2s'
LOCK TABLE "public"."mirror" IN ACCESS EXCLUSIVE MODE
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid =  ... b762d053
LOCK TABLE "public"."mirror" IN SHARE ROW EXCLUSIVE MODE
LOCK TABLE "public"."_penstock_new_ee957a63" IN ACCESS EXCLUSIVE MODE
SELECT CASE WHEN c.oid = $2::regclass THEN format('REVOKE ALL ON %s FROM %s', $2::regclass, who) ELSE format('GRANT %s ON %s TO %s%s', privilege_type, $2::regclass, who, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) END FROM pg_class c, aclexplode(c.relacl), LATERAL (SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END) AS g (who) WHERE c.oid IN ($1::regclass, $2::regclass) AND grantee <> c.relowner ORDER BY c.oid = $1::regclass
DROP TABLE "public"."mirror"
ALTER TABLE "public"."_penstock_new_ee957a63" RENAME TO "mirror"
ALTER INDEX "public"."_penstock_new_ee957a63_pkey" RENAME TO "mirror_pkey"
ALTER INDEX "public"."RANDOM" RENAME TO "by_size"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_ee957a63"
CREATE TABLE "public"."_penstock_new_ee957a63" ("id" BIGINT NOT NULL, "name" TEXT, "at" TIMESTAMPTZ)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 2c7378bb
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage mirror

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_ee957a63" ("id", "name", "at") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_ee957a63"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_ee957a63" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid =  ... b762d053
LOCK TABLE "public"."mirror" IN SHARE ROW EXCLUSIVE MODE
LOCK TABLE "public"."_penstock_new_ee957a63" IN ACCESS EXCLUSIVE MODE
SELECT i.relname, CASE WHEN indisprimary THEN 'PRIMARY' ELSE ... 5d6b3e47
ROLLBACK TO SAVEPOINT _penstock_swap
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DELETE FROM "public"."mirror"
ALTER TABLE "public"."mirror" DROP COLUMN "size"
ALTER TABLE "public"."mirror" RENAME COLUMN "title" TO "_penstock_name"
ALTER TABLE "public"."mirror" RENAME COLUMN "_penstock_name" TO "name"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
ALTER TABLE "public"."mirror" ADD COLUMN "at" TIMESTAMPTZ
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."mirror"
INSERT INTO "public"."mirror" ("id", "name", "at") OVERRIDING SYSTEM VALUE SELECT n."id", n."name", n."at" FROM "public"."_penstock_new_ee957a63" n
DROP TABLE "public"."_penstock_new_ee957a63"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
DROP TABLE IF EXISTS "public"."_penstock_new_ee957a63"
ALTER TABLE "public"."mirror" RENAME TO "renamed"
DELETE FROM "public"."_penstock_tables" WHERE name = $1
commit
-- ^ rename

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
rollback
-- ^ write into a dropped table: ["error: blocked false, pending false, needs load true, rejected false"]


-- ======== Long keys
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."long_keys" ("id" TEXT NOT NULL, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."long_keys"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."long_keys"''::regclass, who); END LOOP; END'
commit
-- ^ create long_keys

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."long_keys" ("id") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
INSERT INTO "public"."long_keys" ("id") SELECT v.c1::text FROM (SELECT unnest($1) AS c1) AS v ON CONFLICT ("id") DO NOTHING
commit
-- ^ upsert a long key

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
-- ^ check the columns: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."wide_keys" ("k1" BIGINT NOT NULL, "k2" BIGINT NOT NULL, "k3" BIGINT NOT NULL, "k4" BIGINT NOT NULL, "k5" BIGINT NOT NULL, "k6" BIGINT NOT NULL, "k7" BIGINT NOT NULL, "k8" BIGINT NOT NULL, "k9" BIGINT NOT NULL, "k10" BIGINT NOT NULL, "k11" BIGINT NOT NULL, "k12" BIGINT NOT NULL, "k13" BIGINT NOT NULL, "k14" BIGINT NOT NULL, "k15" BIGINT NOT NULL, "k16" BIGINT NOT NULL, "k17" BIGINT NOT NULL, PRIMARY KEY ("k1", "k2", "k3", "k4", "k5", "k6", "k7", "k8", "k9", "k10", "k11", "k12", "k13", "k14", "k15", "k16", "k17"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."wide_keys"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."wide_keys"''::regclass, who); END LOOP; END'
commit
-- ^ create wide_keys

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."wide_keys" ("k1", "k2", "k3", "k4", "k5", "k6", "k7", "k8", "k9", "k10", "k11", "k12", "k13", "k14", "k15", "k16", "k17") FROM STDIN (FORMAT binary)
commit
-- ^ append


-- ======== The foreign keys of a user
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."referred" ("id" BIGINT NOT NULL, "name" TEXT, "at" TIMESTAMPTZ, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."referred"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."referred"''::regclass, who); END LOOP; END'
commit
-- ^ create referred

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."referred" ("id", "name", "at") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
commit
WITH RECURSIVE family (id) AS ( SELECT to_regclass($1)::oid  ... 829a6d03
-- ^ can it be compared: ["it has foreign keys or triggers in the target",null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."referred" AS t USING (SELECT unnest($1) AS c1) AS v WHERE t."id" = v.c1::bigint
rollback
-- ^ delete a parent: ["error: blocked false, pending true, needs load false, rejected true"]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_36f80105"
CREATE TABLE "public"."_penstock_new_36f80105" ("id" BIGINT NOT NULL, "name" BIGINT, "size" BIGINT)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_36f80105"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_36f80105"''::regclass, who); END LOOP; END'
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage referred

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_36f80105" ("id", "name", "size") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_36f80105"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_36f80105" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid =  ... b762d053
ROLLBACK TO SAVEPOINT _penstock_swap
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
LOCK TABLE "public"."referred" IN EXCLUSIVE MODE
SET LOCAL row_security = off
SET CONSTRAINTS ALL IMMEDIATE
SELECT 'found' FROM "public"."referred" t JOIN referring c ON c.id = t.id LIMIT 1
ALTER TABLE "public"."referred" DROP COLUMN "at"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
ALTER TABLE "public"."referred" ALTER COLUMN "name" TYPE BIGINT USING NULL
ALTER TABLE "public"."referred" ADD COLUMN "size" BIGINT
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
SELECT 'found' FROM "public"."referred" t JOIN referring c ON c.id = t.id WHERE NOT EXISTS (SELECT FROM "public"."_penstock_new_36f80105" n WHERE n."id" = t."id") LIMIT 1
DELETE FROM "public"."referred" t WHERE NOT EXISTS (SELECT FROM "public"."_penstock_new_36f80105" n WHERE n."id" = t."id")
INSERT INTO "public"."referred" ("id", "name", "size") OVERRIDING SYSTEM VALUE SELECT n."id", n."name", n."size" FROM "public"."_penstock_new_36f80105" n ON CONFLICT ("id") DO UPDATE SET "name" = excluded."name", "size" = excluded."size"
DROP TABLE "public"."_penstock_new_36f80105"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
LOCK TABLE "public"."referred" IN EXCLUSIVE MODE
SET LOCAL row_security = off
SET CONSTRAINTS ALL IMMEDIATE
SELECT 'found' FROM "public"."referred" t JOIN referring c ON c.id = t.id LIMIT 1
rollback
-- ^ truncate: ["error: blocked false, pending false, needs load true, rejected false"]


-- ======== Scopes
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."scoped" ("shard" TEXT NOT NULL, "id" BIGINT NOT NULL, "at" TIMESTAMPTZ, PRIMARY KEY ("shard", "id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."scoped"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."scoped"''::regclass, who); END LOOP; END'
commit
-- ^ create scoped

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."scoped" ("shard", "id", "at") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_a214a4c0"
CREATE TABLE "public"."_penstock_new_a214a4c0" ("shard" TEXT NOT NULL, "id" BIGINT NOT NULL, "at" TIMESTAMPTZ)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_a214a4c0"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_a214a4c0"''::regclass, who); END LOOP; END'
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage scoped

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_a214a4c0" ("shard", "id", "at") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_a214a4c0"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_a214a4c0" ADD PRIMARY KEY ("shard", "id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DELETE FROM "public"."scoped" t WHERE NOT EXISTS (SELECT FROM "public"."_penstock_new_a214a4c0" n WHERE n."shard" = t."shard" AND n."id" = t."id") AND t."shard" IN (E'text 2') AND (t."id" OPERATOR(pg_catalog.>=) 2 AND t."id" OPERATOR(pg_catalog.<) 6)
INSERT INTO "public"."scoped" ("shard", "id", "at") OVERRIDING SYSTEM VALUE SELECT n."shard", n."id", n."at" FROM "public"."_penstock_new_a214a4c0" n ON CONFLICT ("shard", "id") DO UPDATE SET "at" = excluded."at"
DROP TABLE "public"."_penstock_new_a214a4c0"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap a scope

SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SELECT "shard", "id", "at" FROM "public"."scoped" WHERE "shard" IN (E'text 2') AND ("id" OPERATOR(pg_catalog.>=) 2 AND "id" OPERATOR(pg_catalog.<) 6) OR "shard" IS NULL
-- ^ scan a scope

SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SELECT "shard", "id", "at" FROM "public"."scoped" WHERE ("at" OPERATOR(pg_catalog.>=) '1970-01-01T00:00:00Z' AND "at" OPERATOR(pg_catalog.<) '2020-01-02T12:00:00Z') OR "at" IS NULL
-- ^ scan a scope of times

SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SET LOCAL enable_seqscan = off; SELECT "id" FROM "public"."referred" WHERE ("id" OPERATOR(pg_catalog.>=) 2 AND "id" OPERATOR(pg_catalog.<) 6) OR "id" IS NULL
-- ^ scan a range of keys

SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SELECT "id" FROM "public"."referred" WHERE ("id") IN (SELECT CAST(column1 AS BIGINT) FROM (VALUES (E'1')) wanted)
-- ^ scan: [["1 1"],null]


-- ======== Soft deletes and erasure
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."soft" ("id" BIGINT NOT NULL, "_is_deleted" BOOLEAN, "_generation" BIGINT, "_synced_at" TIMESTAMPTZ, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."soft"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."soft"''::regclass, who); END LOOP; END'
commit
-- ^ create soft

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."soft" ("id", "_is_deleted", "_generation", "_synced_at") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."soft" SET "_synced_at" = '2020-01-02 12:00:00' WHERE "_synced_at" IS NULL
UPDATE "public"."soft" SET "_is_deleted" = TRUE, "_synced_at" = '2020-01-02 12:00:00' WHERE "_generation" <> 2 AND NOT "_is_deleted"
commit
-- ^ sweep

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = revision WHERE name = $1
DELETE FROM "public"."soft" AS t USING (SELECT unnest($1) AS c1) AS v WHERE t."id" = v.c1::bigint
commit
-- ^ erase


-- ======== A history
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."history" ("id" BIGINT, "_op" TEXT, "_row_number" BIGINT NOT NULL, PRIMARY KEY ("_row_number"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."history"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."history"''::regclass, who); END LOOP; END'
commit
-- ^ create history

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."history" ("_row_number", "id", "_op") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
ALTER TABLE "public"."history" ADD COLUMN "size" BIGINT
rollback
-- ^ repeat an alteration: ["error: blocked false, pending false, needs load true, rejected false"]


-- ======== A table without a key, and its cutover
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."keyless" ("id" BIGINT, "_row_hash" TEXT COLLATE "C", "_row_number" BIGINT NOT NULL, PRIMARY KEY ("_row_number"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."keyless"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."keyless"''::regclass, who); END LOOP; END'
commit
-- ^ create keyless

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."keyless" ("_row_number", "id", "_row_hash") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0] WHERE indrelid = $1::regclass AND attname = $2 AND indisvalid AND indpred IS NULL
SELECT set_config(name, '1s', true) FROM pg_settings WHERE name = 'client_connection_check_interval' AND version() LIKE '%linux%'
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
ANALYZE "public"."keyless" ("_row_hash")
SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = ... e83e045d
CREATE INDEX RANDOM ON "public"."keyless" ("_row_hash")
commit
-- ^ index the hashes

SELECT "_row_hash", "_row_number" FROM "public"."keyless" WHERE "_row_hash" IN ($1)
-- ^ find: [{"text 1":[1]},null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_40b31112"
CREATE TABLE "public"."_penstock_new_40b31112" ("id" BIGINT, "_row_hash" TEXT COLLATE "C", "_row_number" BIGINT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_40b31112"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_40b31112"''::regclass, who); END LOOP; END'
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage keyless

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_40b31112" ("_row_number", "id", "_row_hash") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_40b31112"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_40b31112" ADD PRIMARY KEY ("_row_number")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid =  ... b762d053
ROLLBACK TO SAVEPOINT _penstock_swap
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DELETE FROM "public"."keyless"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."keyless"
INSERT INTO "public"."keyless" ("id", "_row_hash", "_row_number") OVERRIDING SYSTEM VALUE SELECT n."id", n."_row_hash", n."_row_number" FROM "public"."_penstock_new_40b31112" n
DROP TABLE "public"."_penstock_new_40b31112"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

-- ^ validate: [0,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT s.oid::regclass::text FROM pg_attribute a, pg_class s WHERE attrelid = $1::regclass AND attname = $2 AND s.relkind = 'S' AND s.oid IN ( SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum UNION ALL SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = d.tableoid AND objid = d.oid WHERE adrelid = attrelid AND adnum = attnum AND refclassid = 'pg_class'::regclass) ORDER BY s.relname <> $3 LIMIT 1
commit
-- ^ set the sequences

-- ^ add what is deferred: [0,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
CREATE TABLE IF NOT EXISTS "public"."_penstock_cutover" (name TEXT PRIMARY KEY, cut_over_at TEXT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_cutover"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_cutover"''::regclass, who); END LOOP; END'
DELETE FROM "public"."_penstock_cutover" WHERE name = ANY ($1)
INSERT INTO "public"."_penstock_cutover" (name, cut_over_at) VALUES ($1, $2)
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
DROP TABLE IF EXISTS "public"."_penstock_new_40b31112"
DROP TABLE IF EXISTS "public"."_penstock_old_40b31112"
DROP TABLE IF EXISTS "public"."_penstock_ref_40b31112"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
ALTER TABLE "public"."keyless" DROP COLUMN "_row_hash", DROP COLUMN "_row_number"
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
LOCK TABLE "public"."_penstock_tables"
SELECT name FROM "public"."_penstock_tables" WHERE revision > 0 ORDER BY name
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
DELETE FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name = $1
commit
-- ^ hand over

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, cut_over_at FROM "public"."_penstock_cutover" WHERE name = $1
-- ^ find the cutover: ["DELETE FROM \"public\".\"_penstock_cutover\" WHERE name = 'keyless'"]

SELECT table_schema FROM information_schema.tables WHERE table_name = '_penstock_tables'
SELECT name FROM "public"."_penstock_tables" WHERE revision > 0 ORDER BY name
-- ^ list the tables: [[{"namespace":"public","table":"history"},{"namespace":"public","table":"long_keys"},{"namespace":"public","table":"referred"},{"namespace":"public","table":"renamed"},{"namespace":"public","table":"scoped"},{"namespace":"public","table":"soft"},{"namespace":"public","table":"wide_keys"}],null]


-- ======== Adoption
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_11c6e15b"
CREATE TABLE "public"."_penstock_new_11c6e15b" ("id" BIGINT NOT NULL, "name" TEXT, "at" TIMESTAMPTZ)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_11c6e15b"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_11c6e15b"''::regclass, who); END LOOP; END'
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
commit
-- ^ stage adopted

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_11c6e15b" ("id", "name", "at") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_11c6e15b"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_11c6e15b" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
ROLLBACK TO SAVEPOINT _penstock_swap
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DELETE FROM "public"."adopted"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
ALTER TABLE "public"."adopted" ALTER COLUMN "other" DROP NOT NULL
ALTER TABLE "public"."adopted" ALTER COLUMN "id" TYPE BIGINT USING NULL
ALTER TABLE "public"."adopted" ADD COLUMN "name" TEXT
ALTER TABLE "public"."adopted" ADD COLUMN "at" TIMESTAMPTZ
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."adopted"
INSERT INTO "public"."adopted" ("id", "name", "at") OVERRIDING SYSTEM VALUE SELECT n."id", n."name", n."at" FROM "public"."_penstock_new_11c6e15b" n
DROP TABLE "public"."_penstock_new_11c6e15b"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM "public"."prepared" LIMIT 1
-- ^ survey: [{"Columns":["id","name","note"],"HasRows":false,"HasConstraints":false},null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]) WHERE indrelid = to_regclass($1) AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL
DROP TABLE IF EXISTS "public"."_penstock_new_6001a235"
CREATE TABLE "public"."_penstock_new_6001a235" ("id" integer NOT NULL, "name" character varying(20), "at" TIMESTAMPTZ)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_6001a235"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_6001a235"''::regclass, who); END LOOP; END'
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
commit
-- ^ stage prepared

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_6001a235" ("id", "name", "at") FROM STDIN
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_6001a235"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_6001a235" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
ALTER TABLE "public"."prepared" ADD COLUMN "at" TIMESTAMPTZ
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DROP TABLE IF EXISTS "public"."_penstock_old_6001a235"
CREATE TABLE "public"."_penstock_old_6001a235" ("id" integer NOT NULL, "note" character varying(20), PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_old_6001a235"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_old_6001a235"''::regclass, who); END LOOP; END'
LOCK TABLE "public"."prepared" IN EXCLUSIVE MODE
INSERT INTO "public"."_penstock_old_6001a235" ("id", "note") SELECT "id", "note" FROM "public"."prepared" WHERE "id" IS NOT NULL
ANALYZE "public"."_penstock_old_6001a235"
DELETE FROM "public"."prepared"
WITH _penstock_kept AS (INSERT INTO "public"."prepared" ("id", "name", "at", "note") OVERRIDING SYSTEM VALUE SELECT n."id", n."name", n."at", t."note" FROM "public"."_penstock_new_6001a235" n JOIN "public"."_penstock_old_6001a235" t ON n."id" = t."id") INSERT INTO "public"."prepared" ("id", "name", "at") OVERRIDING SYSTEM VALUE SELECT n."id", n."name", n."at" FROM "public"."_penstock_new_6001a235" n LEFT JOIN "public"."_penstock_old_6001a235" t ON n."id" = t."id" WHERE t."id" IS NULL
DROP TABLE "public"."_penstock_old_6001a235"
DROP TABLE "public"."_penstock_new_6001a235"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
DROP TABLE IF EXISTS "public"."_penstock_new_69c574b8"
CREATE TABLE "public"."_penstock_new_69c574b8" ("id" integer, "_row_hash" TEXT COLLATE "C", "_row_number" BIGINT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_69c574b8"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_69c574b8"''::regclass, who); END LOOP; END'
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
commit
-- ^ stage prepared_keyless

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_69c574b8" ("_row_number", "id", "_row_hash") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_69c574b8"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_69c574b8" ADD PRIMARY KEY ("_row_number")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
ALTER TABLE "public"."prepared_keyless" ADD COLUMN "_row_hash" TEXT
ALTER TABLE "public"."prepared_keyless" ADD COLUMN "_row_number" BIGINT
CREATE UNIQUE INDEX RANDOM ON "public"."prepared_keyless" ("_row_number")
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."prepared_keyless"
INSERT INTO "public"."prepared_keyless" ("id", "_row_hash", "_row_number") OVERRIDING SYSTEM VALUE SELECT n."id", n."_row_hash", n."_row_number" FROM "public"."_penstock_new_69c574b8" n
DROP TABLE "public"."_penstock_new_69c574b8"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
UPDATE "public"."prepared" AS t SET "name" = v.c2::character varying FROM (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v WHERE t."id" = v.c1::integer
commit
-- ^ patch

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
ALTER TABLE "public"."prepared" RENAME COLUMN "name" TO "_penstock_name"
ALTER TABLE "public"."prepared" RENAME COLUMN "_penstock_name" TO "title"
ALTER TABLE "public"."prepared" ADD COLUMN "size" BIGINT
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ alter

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
-- ^ check the columns: [null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SELECT "id", "title", "size" FROM "public"."prepared"
-- ^ scan: [["1 ","2 "],null]


-- ======== Groups
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
BEGIN
SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)
SET LOCAL idle_in_transaction_session_timeout = 30000
SET LOCAL tcp_keepalives_idle = 20
SET LOCAL tcp_keepalives_interval = 5
SET LOCAL tcp_keepalives_count = 4
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."grouped_1" ("id" BIGINT NOT NULL, "name" TEXT, "at" TIMESTAMPTZ, PRIMARY KEY ("id"))
CREATE TABLE "public"."grouped_2" ("id" BIGINT NOT NULL, "name" TEXT, "at" TIMESTAMPTZ, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."grouped_1"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."grouped_1"''::regclass, who); END LOOP; END'
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."grouped_2"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."grouped_2"''::regclass, who); END LOOP; END'
commit
-- ^ a group of the kind 3: [true,null,null]

BEGIN
SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)
SET LOCAL idle_in_transaction_session_timeout = 30000
SET LOCAL tcp_keepalives_idle = 20
SET LOCAL tcp_keepalives_interval = 5
SET LOCAL tcp_keepalives_count = 4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
INSERT INTO "public"."grouped_1" ("id", "name", "at") SELECT v.c1::bigint, v.c2::text, v.c3::timestamp with time zone FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v
INSERT INTO "public"."grouped_2" ("id", "name", "at") SELECT v.c1::bigint, v.c2::text, v.c3::timestamp with time zone FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v
SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'
SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off'
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ a group of the kind 6: [true,null,null]

BEGIN
SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)
SET LOCAL idle_in_transaction_session_timeout = 30000
SET LOCAL tcp_keepalives_idle = 20
SET LOCAL tcp_keepalives_interval = 5
SET LOCAL tcp_keepalives_count = 4
SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ a group of the kind 4: [true,null,null]

BEGIN
SELECT set_config('lock_timeout', '100ms', true), set_config('statement_timeout', '2s', true)
SET LOCAL idle_in_transaction_session_timeout = 30000
SET LOCAL tcp_keepalives_idle = 20
SET LOCAL tcp_keepalives_interval = 5
SET LOCAL tcp_keepalives_count = 4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
INSERT INTO "public"."grouped_1" ("id", "name", "at") SELECT v.c1::bigint, v.c2::text, v.c3::timestamp with time zone FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "name" = excluded."name", "at" = excluded."at"
INSERT INTO "public"."grouped_2" ("id", "name", "at") SELECT v.c1::bigint, v.c2::text, v.c3::timestamp with time zone FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "name" = excluded."name", "at" = excluded."at"
commit
-- ^ a group of the kind 1: [true,null,null]


-- ======== Whole transactions
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."whole_1" ("id" BIGINT NOT NULL, "place" BIGINT, "size" BIGINT, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."whole_1"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."whole_1"''::regclass, who); END LOOP; END'
commit
-- ^ create whole_1

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."whole_1" ("id", "place", "size") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."whole_2" ("id" BIGINT NOT NULL, "place" BIGINT, "size" BIGINT, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."whole_2"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."whole_2"''::regclass, who); END LOOP; END'
commit
-- ^ create whole_2

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."whole_2" ("id", "place", "size") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."whole_3" ("id" BIGINT NOT NULL, "place" BIGINT, "size" BIGINT, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."whole_3"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."whole_3"''::regclass, who); END LOOP; END'
commit
-- ^ create whole_3

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."whole_3" ("id", "place", "size") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
CREATE TABLE "public"."whole_4" ("id" BIGINT NOT NULL, "place" BIGINT, "size" BIGINT, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."whole_4"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."whole_4"''::regclass, who); END LOOP; END'
commit
-- ^ create whole_4

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."whole_4" ("id", "place", "size") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
TRUNCATE "public"."whole_2"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
SAVEPOINT _penstock_try
INSERT INTO "public"."whole_1" ("id", "place") SELECT v.c1::bigint, v.c2::bigint FROM (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v ON CONFLICT ("id") DO UPDATE SET "place" = excluded."place"
ROLLBACK TO SAVEPOINT _penstock_try
RELEASE SAVEPOINT _penstock_try
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DROP TABLE IF EXISTS "_penstock_changes_0"
DROP TABLE IF EXISTS "_penstock_saved_0"
CREATE TEMPORARY TABLE "_penstock_changes_0" AS SELECT "id", "place" FROM "public"."whole_1" LIMIT 0
COPY "_penstock_changes_0" ("id", "place") FROM STDIN (FORMAT binary)
CREATE TEMPORARY TABLE "_penstock_saved_0" AS SELECT n."id", n."place", t."size", t."id" IS NULL AS _penstock_new FROM "_penstock_changes_0" n LEFT JOIN "public"."whole_1" t ON t."id" = n."id"
DELETE FROM "public"."whole_1" AS t USING (SELECT unnest($1) AS c1) AS v WHERE t."id" = v.c1::bigint
INSERT INTO "public"."whole_1" ("id", "place", "size") OVERRIDING SYSTEM VALUE SELECT "id", "place", "size" FROM "_penstock_saved_0" WHERE NOT _penstock_new
INSERT INTO "public"."whole_1" ("id", "place", "size") OVERRIDING SYSTEM VALUE SELECT "id", "place", "size" FROM "_penstock_saved_0" WHERE _penstock_new
DROP TABLE IF EXISTS "_penstock_changes_0"
DROP TABLE IF EXISTS "_penstock_saved_0"
commit
-- ^ exchange values and truncate

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SAVEPOINT _penstock_group
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
INSERT INTO "public"."whole_1" ("id", "place", "size") SELECT v.c1::bigint, v.c2::bigint, v.c3::bigint FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "place" = excluded."place", "size" = excluded."size"
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
INSERT INTO "public"."whole_3" ("id", "place", "size") SELECT v.c1::bigint, v.c2::bigint, v.c3::bigint FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "place" = excluded."place", "size" = excluded."size"
INSERT INTO "public"."whole_4" ("id", "place", "size") SELECT v.c1::bigint, v.c2::bigint, v.c3::bigint FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "place" = excluded."place", "size" = excluded."size"
INSERT INTO "public"."whole_2" ("id", "place", "size") SELECT v.c1::bigint, v.c2::bigint, v.c3::bigint FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3) AS v ON CONFLICT ("id") DO UPDATE SET "place" = excluded."place", "size" = excluded."size"
RELEASE SAVEPOINT _penstock_group
-- ^ a group of the kind 1: [true,null,null]

commit
-- ^ commit a group


-- ======== The full schema
SELECT (current_setting('server_version_num')::int / 10000): ... f426c3e1
SELECT; SET LOCAL session_replication_role = replica
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = 0; SELECT pg_catalog.set_config('search_path', concat_ws(',', NULLIF(current_setting('search_path'), ''), string_agg(extnamespace::regnamespace::text, ',')), true) FROM pg_extension WHERE extnamespace <> 'pg_catalog'::regnamespace; SET LOCAL session_replication_role = replica; SET LOCAL idle_in_transaction_session_timeout = 30000; SET LOCAL tcp_keepalives_idle = 20; SET LOCAL tcp_keepalives_interval = 5; SET LOCAL tcp_keepalives_count = 4
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT nspname, root.relname FROM pg_class c JOIN pg_class root ON root.oid = pg_partition_root(c.oid) JOIN pg_namespace n ON n.oid = root.relnamespace WHERE c.oid = to_regclass($1) AND c.relispartition
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, $2) ON CONFLICT (name) DO UPDATE SET state = excluded.state
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."children" ("id" BIGINT, "_row_hash" TEXT COLLATE "C", "_row_number" BIGINT NOT NULL, PRIMARY KEY ("_row_number"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."children"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."children"''::regclass, who); END LOOP; END'
RELEASE SAVEPOINT _penstock_try
commit
-- ^ create children

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."children" ("_row_number", "id", "_row_hash") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN '' ELSE relname::text END AS partition FROM pg_class WHERE oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree($1::regclass)) || $1::regclass::oid) ), columns AS ( SELECT a.*, pg_get_expr(adbin, adrelid) AS expression FROM pg_attribute a LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ), facts (kind, partition, name, value) AS ( SELECT kind, '', attname::text, value FROM columns JOIN pg_type y ON y.oid = atttypid, LATERAL (VALUES ('type', format_type(atttypid, atttypmod)), ('column collation', CASE WHEN attcollation <> typcollation THEN attcollation::regcollation::text END), ('NOT NULL', CASE WHEN attnotnull THEN '' END), (CASE attgenerated WHEN '' THEN 'default' ELSE 'generated' END, expression), ('identity', NULLIF(attidentity::text, '')), ('comment', col_description(attrelid, attnum))) AS v (kind, value) UNION ALL SELECT kind, partition, relname, value FROM tree JOIN pg_index ON indrelid = tree.oid JOIN pg_class c ON c.oid = indexrelid, LATERAL (VALUES ('index', ''), ('comment on', obj_description(c.oid, 'pg_class'))) AS v (kind, value) UNION ALL SELECT kind, partition, name, value FROM tree JOIN pg_constraint k ON conrelid = tree.oid, LATERAL (VALUES (CASE contype WHEN 'c' THEN 'check' WHEN 'f' THEN 'foreign key' END, conname::text, convalidated::text), (CASE contype WHEN 'p' THEN 'name of the primary key' END, '', conname::text), ('comment on', conname, obj_description(k.oid, 'pg_constraint'))) AS v (kind, name, value) UNION ALL VALUES ('comment on', '', '', obj_description($1::regclass, 'pg_class')), ('partition key', '', '', pg_get_partkeydef($1::regclass)) ) SELECT * FROM facts WHERE kind IS NOT NULL AND value IS NOT NULL
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ furnish children: [0,0,true,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TYPE "public"."mood" AS ENUM ('sad')
SELECT enumlabel FROM pg_enum WHERE enumtypid = $1::regtype ORDER BY enumsortorder
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE DOMAIN "public"."amount" AS integer NOT NULL
SELECT conname, pg_get_expr(conbin, 0) FROM pg_constraint WHERE contypid = $1::regtype AND contype = 'c'
ALTER DOMAIN "public"."amount" SET NOT NULL
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TYPE "public"."pair" AS (a integer)
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT nspname, root.relname FROM pg_class c JOIN pg_class r ... 140aed20
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."parents" ("id" bigint NOT NULL, "size" bigint, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."parents"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."parents"''::regclass, who); END LOOP; END'
RELEASE SAVEPOINT _penstock_try
SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oid::regclass) FROM pg_class WHERE NOT relrowsecurity AND oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree($1::regclass)) || $1::regclass::oid)
ALTER TABLE parents ENABLE ROW LEVEL SECURITY
commit
-- ^ create parents

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."parents" ("id", "size") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT relname FROM pg_class c WHERE relname = ANY ($2::text[]) AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = $1::regclass) AND NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = c.oid AND COALESCE(pg_partition_root(indrelid), indrelid) = $1::regclass) AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND refobjid = $1::regclass)
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
SELECT enumlabel FROM pg_enum WHERE enumtypid = $1::regtype ORDER BY enumsortorder
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
SELECT conname, pg_get_expr(conbin, 0) FROM pg_constraint WHERE contypid = $1::regtype AND contype = 'c'
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oi ... 56354941
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."parents" ALTER COLUMN "size" SET NOT NULL, ADD CONSTRAINT "is_small" CHECK ((size < 100))
ALTER TABLE "public"."parents" ALTER COLUMN "size" SET DEFAULT 5
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
CREATE UNIQUE INDEX "of_size" ON "public"."parents" (size)
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
COMMENT ON TABLE "public"."parents" IS 'a comment'
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."children" ADD CONSTRAINT "has_parent" FOREIGN KEY ("id") REFERENCES "public"."parents" ("id") NOT VALID
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."children" VALIDATE CONSTRAINT "has_parent"
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ furnish parents: [0,0,false,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
INSERT INTO "public"."parents" ("id", "size") SELECT v.c1::bigint, v.c2::bigint FROM (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v ON CONFLICT ("id") DO UPDATE SET "size" = excluded."size"
rollback
-- ^ violate a check: ["error: blocked false, pending true, needs load false, rejected false"]

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."parents" DROP CONSTRAINT IF EXISTS "is_small"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
-- ^ relax: [1,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
SELECT enumlabel FROM pg_enum WHERE enumtypid = $1::regtype ORDER BY enumsortorder
ALTER TYPE "public"."mood" ADD VALUE 'glad' BEFORE 'sad'
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT quote_ident(attname), format_type(atttypid, atttypmod) FROM pg_attribute JOIN pg_type y ON typrelid = attrelid WHERE y.oid = to_regtype($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum
CREATE TYPE "public"."RANDOM" AS (a integer, b text)
SELECT quote_ident(attname), format_type(atttypid, atttypmod ... 85be1d82
ALTER TYPE "public"."pair" ADD ATTRIBUTE b text
DROP TYPE "public"."RANDOM"
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_399e5849"
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."_penstock_new_399e5849" ("id" bigint NOT NULL, "size" bigint)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_399e5849"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_399e5849"''::regclass, who); END LOOP; END'
RELEASE SAVEPOINT _penstock_try
SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oi ... 56354941
ALTER TABLE _penstock_new_399e5849 ENABLE ROW LEVEL SECURITY
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage parents

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_399e5849" ("id", "size") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_399e5849"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_399e5849" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_class c ON c.oid = COALESCE(pg_partition_root(conrelid), conrelid) JOIN pg_namespace n ON n.oid = relnamespace WHERE contype = 'f' AND confrelid = to_regclass($1)
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
ALTER TABLE "public"."children" DROP CONSTRAINT IF EXISTS "has_parent"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
COMMENT ON TABLE "public"."parents" IS NULL
ALTER TABLE "public"."parents" ALTER COLUMN "size" DROP DEFAULT
ALTER TABLE "public"."parents" ALTER COLUMN "size" DROP IDENTITY IF EXISTS, ALTER COLUMN "size" DROP NOT NULL
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
SELECT 'yes' FROM pg_class t JOIN pg_namespace s ON s.oid =  ... b762d053
ROLLBACK TO SAVEPOINT _penstock_swap
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DELETE FROM "public"."parents"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."parents"
INSERT INTO "public"."parents" ("id", "size") OVERRIDING SYSTEM VALUE SELECT n."id", n."size" FROM "public"."_penstock_new_399e5849" n
DROP TABLE "public"."_penstock_new_399e5849"
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT relname FROM pg_class c WHERE relname = ANY ($2::text ... 4e10e6b5
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
SELECT enumlabel FROM pg_enum WHERE enumtypid = $1::regtype ORDER BY enumsortorder
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
SELECT conname, pg_get_expr(conbin, 0) FROM pg_constraint WHERE contypid = $1::regtype AND contype = 'c'
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT pg_advisory_xact_lock(8099000892030428011), set_config('search_path', 'pg_catalog', true)
SELECT typnotnull::text, COALESCE(obj_description(oid, 'pg_type'), '') FROM pg_type WHERE oid = to_regtype($1)
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', oi ... 56354941
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."parents" ALTER COLUMN "size" SET NOT NULL, ADD CONSTRAINT "is_small" CHECK ((size < 100))
ALTER TABLE "public"."parents" ALTER COLUMN "size" SET DEFAULT 5
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
COMMENT ON TABLE "public"."parents" IS 'a comment'
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."children" ADD CONSTRAINT "has_parent"  ... b363e34a
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."children" VALIDATE CONSTRAINT "has_parent"
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ furnish parents: [0,0,false,null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL IntervalStyle = postgres; SELECT "id", "size" FROM "public"."parents"
-- ^ scan: [["1 1","2 2"],null]

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_ ... 8144d9c6
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_ ... 8144d9c6
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ALTER TABLE "public"."parents" DROP CONSTRAINT IF EXISTS "is_small"
DROP INDEX IF EXISTS "public"."of_size"
ALTER TABLE "public"."parents" ALTER COLUMN "size" DROP DEFAULT
ALTER TABLE "public"."parents" ALTER COLUMN "size" DROP IDENTITY IF EXISTS, ALTER COLUMN "size" DROP NOT NULL
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
ALTER TABLE "public"."parents" DROP COLUMN "size"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ drop a column

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SET LOCAL search_path = pg_catalog; SET LOCAL check_function_bodies = off; SET LOCAL jit = off; SET LOCAL standard_conforming_strings = on; SET LOCAL xmloption = content; SET LOCAL IntervalStyle = postgres
-- These clauses begin objects.sql and properties.sql. They  ... b4a23565
-- These clauses begin objects.sql and properties.sql. They  ... d2ae5860
commit
-- ^ objects/compare: [{},null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SET LOCAL search_path = pg_catalog; SET LOCAL check_function ... fc22a84c
-- These clauses begin objects.sql and properties.sql. They  ... b4a23565
-- These clauses begin objects.sql and properties.sql. They  ... d2ae5860
SELECT rolname FROM pg_roles
SELECT quote_ident(current_user) WHERE current_setting('is_superuser') = 'off'
SELECT name FROM pg_available_extensions
commit
-- ^ objects/plan: [{},null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT name, state FROM "public"."_penstock_tables" WHERE name = ANY ($1)
SELECT nspname FROM pg_namespace WHERE starts_with(nspname, $1)
SELECT format('ALTER TABLE %s SET SCHEMA %I', oid::regclass, $2::text) FROM pg_class WHERE oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree($1::regclass)) || $1::regclass::oid)
SAVEPOINT _penstock_try
DO 'BEGIN IF to_regnamespace(''"_penstock_dropped_public"'') IS NULL THEN CREATE SCHEMA "_penstock_dropped_public"; END IF; END'; ALTER TABLE adopted SET SCHEMA _penstock_dropped_public
RELEASE SAVEPOINT _penstock_try
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
ANALYZE "public"."children"
commit
-- ^ tidy: [null,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT s.oid::regclass::text FROM pg_attribute a, pg_class s ... 70dee56e
commit
-- ^ set the sequences

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
-- ^ release

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT 'found' FROM "public"."children" c WHERE c."id" IS NOT NULL AND NOT EXISTS (SELECT 1 FROM "public"."parents" p WHERE p."id" = c."id") LIMIT 1
commit
-- ^ validate: [0,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT s.oid::regclass::text FROM pg_attribute a, pg_class s ... 70dee56e
commit
-- ^ set the sequences

SELECT name, state FROM "public"."_penstock_tables" WHERE name = ANY ($1)
-- ^ add what is deferred: [0,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
CREATE TABLE IF NOT EXISTS "public"."_penstock_cutover" (name TEXT PRIMARY KEY, cut_over_at TEXT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 5ce2619c
DELETE FROM "public"."_penstock_cutover" WHERE name = ANY ($1)
INSERT INTO "public"."_penstock_cutover" (name, cut_over_at) VALUES ($1, $2)
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
DROP TABLE IF EXISTS "public"."_penstock_new_fcfef1bf"
DROP TABLE IF EXISTS "public"."_penstock_old_fcfef1bf"
DROP TABLE IF EXISTS "public"."_penstock_ref_fcfef1bf"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
ALTER TABLE "public"."children" DROP COLUMN "_row_hash", DROP COLUMN "_row_number"
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
LOCK TABLE "public"."_penstock_tables"
SELECT name FROM "public"."_penstock_tables" WHERE revision > 0 ORDER BY name
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
DELETE FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name = $1
commit
-- ^ hand over

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, cut_over_at FROM "public"."_penstock_cutover" WHERE name = $1
-- ^ find the cutover: ["DELETE FROM \"public\".\"_penstock_cutover\" WHERE name = 'children'"]


-- ======== Partitions
SELECT (current_setting('server_version_num')::int / 10000): ... f426c3e1
SELECT; SET LOCAL session_replication_role = replica
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
SELECT nspname, root.relname FROM pg_class c JOIN pg_class r ... 140aed20
SELECT relname FROM pg_index JOIN pg_class ON oid = indrelid ... 3b8ecd2d
DELETE FROM "public"."_penstock_tables" WHERE name = $1
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."parted" ("id" BIGINT NOT NULL, PRIMARY KEY ("id")) PARTITION BY LIST (id)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."parted"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."parted"''::regclass, who); END LOOP; END'
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."part" PARTITION OF "public"."parted" FOR VALUES IN (1, 2)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."part"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."part"''::regclass, who); END LOOP; END'
SELECT COALESCE(pg_get_partkeydef($1::regclass), '')
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nspname ELSE '' END, CASE WHEN level > 1 THEN p.relname ELSE '' END, pg_get_expr(c.relpartbound, c.oid), COALESCE(pg_get_partkeydef(c.oid), '') FROM pg_partition_tree($1::regclass) JOIN pg_class c ON c.oid = relid JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_class p ON p.oid = parentrelid JOIN pg_namespace pn ON pn.oid = p.relnamespace ORDER BY level, c.relname
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."RANDOM" PARTITION OF "public"."parted" DEFAULT
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."RANDOM"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."RANDOM"''::regclass, who); END LOOP; END'
RELEASE SAVEPOINT _penstock_try
commit
-- ^ create parted

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT 'found' FROM pg_index WHERE (indisunique AND NOT indi ... 8b1583ff
COPY "public"."parted" ("id") FROM STDIN (FORMAT binary)
commit
-- ^ append

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
commit
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nsp ... 3ecf52c1
commit
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_ ... 8144d9c6
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nsp ... 3ecf52c1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
CREATE TEMPORARY TABLE _penstock_moved AS SELECT "id" FROM "public"."parted" LIMIT 0
WITH gone AS (DELETE FROM "public"."RANDOM" RETURNING "id") INSERT INTO _penstock_moved SELECT * FROM gone
WITH gone AS (DELETE FROM "public"."part" RETURNING "id") INSERT INTO _penstock_moved SELECT * FROM gone
DROP TABLE IF EXISTS "public"."RANDOM"
DROP TABLE IF EXISTS "public"."part"
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."part" PARTITION OF "public"."parted" FOR VALUES IN (1, 2)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 10cb7b18
SAVEPOINT _penstock_try
INSERT INTO "public"."parted" ("id") OVERRIDING SYSTEM VALUE SELECT * FROM _penstock_moved
RELEASE SAVEPOINT _penstock_try
DROP TABLE _penstock_moved
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ furnish parted: [0,0,false,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
INSERT INTO "public"."parted" ("id") SELECT v.c1::bigint FROM (SELECT unnest($1) AS c1) AS v ON CONFLICT ("id") DO NOTHING
rollback
-- ^ write a row without a partition: ["error: blocked false, pending true, needs load false, rejected false"]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT COALESCE(pg_get_partkeydef($1::regclass), '')
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nsp ... 3ecf52c1
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."RANDOM" PARTITION OF "public"."parted" DEFAULT
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 245615e0
commit
-- ^ relax: [null,null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_25beea1c"
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."_penstock_new_25beea1c" ("id" BIGINT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_25beea1c"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_25beea1c"''::regclass, who); END LOOP; END'
RELEASE SAVEPOINT _penstock_try
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage parted

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_25beea1c" ("id") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_25beea1c"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_25beea1c" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_ ... 8144d9c6
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
DELETE FROM "public"."parted"
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nsp ... 3ecf52c1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
CREATE TEMPORARY TABLE _penstock_moved AS SELECT "id" FROM "public"."parted" LIMIT 0
WITH gone AS (DELETE FROM "public"."RANDOM" RETURNING "id") INSERT INTO _penstock_moved SELECT * FROM gone
WITH gone AS (DELETE FROM "public"."part" RETURNING "id") INSERT INTO _penstock_moved SELECT * FROM gone
DROP TABLE IF EXISTS "public"."RANDOM"
DROP TABLE IF EXISTS "public"."part"
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."part" PARTITION OF "public"."parted" FOR VALUES IN (1, 2)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 10cb7b18
SAVEPOINT _penstock_try
INSERT INTO "public"."parted" ("id") OVERRIDING SYSTEM VALUE SELECT * FROM _penstock_moved
RELEASE SAVEPOINT _penstock_try
DROP TABLE _penstock_moved
SELECT COALESCE(pg_get_partkeydef($1::regclass), '')
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nsp ... 3ecf52c1
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."RANDOM" PARTITION OF "public"."parted" DEFAULT
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 245615e0
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."parted"
INSERT INTO "public"."parted" ("id") OVERRIDING SYSTEM VALUE SELECT n."id" FROM "public"."_penstock_new_25beea1c" n
DROP TABLE "public"."_penstock_new_25beea1c"
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_25beea1c"
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."_penstock_new_25beea1c" ("id" BIGINT NOT NULL)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... dd6a0b04
RELEASE SAVEPOINT _penstock_try
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage parted

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND typtype = 'e'
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_25beea1c" ("id") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_25beea1c"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_25beea1c" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
SELECT DISTINCT nspname, relname FROM pg_constraint JOIN pg_ ... 8144d9c6
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
WITH tree AS ( SELECT oid, CASE WHEN oid = $1::regclass THEN ... 914af328
SELECT 'row level security' FROM pg_class WHERE oid = $1::regclass AND relrowsecurity AND (NOT $2 OR relforcerowsecurity OR EXISTS (SELECT FROM pg_policy WHERE polrelid = $1::regclass)) UNION ALL SELECT 'the trigger ' || tgname FROM pg_trigger WHERE tgrelid = $1::regclass AND NOT tgisinternal
SELECT CASE WHEN c.oid = $2::regclass THEN format('REVOKE AL ... bcccaba9
DROP TABLE "public"."parted"
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SAVEPOINT _penstock_try
CREATE TABLE "public"."parted" ("id" BIGINT NOT NULL, PRIMARY KEY ("id")) PARTITION BY LIST (id)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 008bb767
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."part" PARTITION OF "public"."parted" FOR VALUES IN (1, 2)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 10cb7b18
SELECT COALESCE(pg_get_partkeydef($1::regclass), '')
SELECT n.nspname, c.relname, CASE WHEN level > 1 THEN pn.nsp ... 3ecf52c1
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
DO 'BEGIN IF to_regnamespace(''"public"'') IS NULL THEN CREATE SCHEMA "public"; END IF; END'
CREATE TABLE "public"."RANDOM" PARTITION OF "public"."parted" DEFAULT
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 245615e0
RELEASE SAVEPOINT _penstock_try
SELECT CASE WHEN c.oid = $2::regclass THEN format('REVOKE AL ... bcccaba9
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."parted"
INSERT INTO "public"."parted" ("id") OVERRIDING SYSTEM VALUE SELECT n."id" FROM "public"."_penstock_new_25beea1c" n
DROP TABLE "public"."_penstock_new_25beea1c"
INSERT INTO "public"."_penstock_tables" (name, revision, sta ... fd72c03c
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap


-- ======== The way back
SELECT (current_setting('server_version_num')::int / 10000): ... f426c3e1
SELECT; SET LOCAL session_replication_role = replica
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
WITH tree AS (SELECT $1::regclass AS id UNION SELECT relid FROM pg_partition_tree($1::regclass)), actions AS ( SELECT format('trigger %I', tgname) AS name, tgenabled AS mode FROM pg_trigger JOIN tree ON tgrelid = id UNION SELECT format('rule %I', rulename), ev_enabled FROM pg_rewrite JOIN tree ON ev_class = id) SELECT format('the user lacks a privilege. Run GRANT SELECT, INSERT, UPDATE, DELETE, TRUNCATE ON %s TO %I', $1::regclass, current_user) FROM unnest('{SELECT,INSERT,UPDATE,DELETE,TRUNCATE}'::text[]) p WHERE NOT has_table_privilege($1::regclass, p) UNION SELECT format('the user can''t store its state. Run GRANT CREATE ON SCHEMA %s TO %I', relnamespace::regnamespace, current_user) FROM pg_class WHERE oid = $1::regclass AND NOT has_schema_privilege(relnamespace, 'CREATE') UNION SELECT format('the user can''t set its sequence. Run GRANT SELECT, UPDATE ON SEQUENCE %s TO %I', seqrelid::regclass, current_user) FROM pg_sequence JOIN pg_depend ON objid = seqrelid AND refobjid = $1::regclass OR refobjid = seqrelid AND objid IN (SELECT oid FROM pg_attrdef WHERE adrelid = $1::regclass) WHERE NOT has_sequence_privilege(seqrelid, 'UPDATE') UNION SELECT format('row level security hides rows from the user. Run ALTER ROLE %I BYPASSRLS', current_user) WHERE row_security_active($1::regclass) UNION SELECT 'the database is read-only for the user. Stop the application in another way' WHERE current_setting('transaction_read_only')::boolean UNION SELECT 'its triggers or foreign keys would fire a second time. ' || CASE WHEN current_setting('server_version_num')::int < 150000 THEN 'Log in as a superuser, or with the administrator''s role of a managed service, such as rds_superuser' ELSE format('Run GRANT SET ON PARAMETER session_replication_role TO %I', current_user) END FROM actions WHERE mode = 'O' AND NOT $2::boolean UNION SELECT format('its %s would fire a second time. Enable it without ALWAYS or REPLICA', name) FROM actions WHERE mode IN ('A', 'R') UNION SELECT 'its primary key is deferrable. Replace it by one that is not' FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p' AND condeferrable UNION SELECT format('its column %I can''t be updated. Run ALTER TABLE %s ALTER %1$I SET GENERATED BY DEFAULT', attname, attrelid::regclass) FROM pg_attribute JOIN pg_constraint ON conrelid = attrelid AND contype = 'p' AND attnum <> ALL (conkey) WHERE attrelid = $1::regclass AND attidentity = 'a' UNION SELECT 'other tables inherit from it, so its deletes would reach their rows' FROM pg_inherits JOIN pg_class ON oid = inhparent AND relkind = 'r' WHERE oid = $1::regclass ORDER BY 1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
commit
-- ^ check: [null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, cut_over_at FROM "public"."_penstock_cutover" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
commit
-- ^ attach

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
UPDATE "public"."old" SET "size" = '7' WHERE "size"::text IS DISTINCT FROM CAST('7' AS bigint)::text
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ fill an old column

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
DROP TABLE IF EXISTS "public"."_penstock_new_262036a5"
CREATE TABLE "public"."_penstock_new_262036a5" ("id" bigint NOT NULL, "size" bigint)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_262036a5"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_262036a5"''::regclass, who); END LOOP; END'
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ stage old

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_262036a5" ("id", "size") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
LOCK TABLE "public"."_penstock_new_262036a5"
SELECT set_config(name, '256MB', true) FROM pg_settings WHER ... ba70588e
SELECT relname FROM pg_class c WHERE oid = to_regclass($1) A ... ddf36044
ALTER TABLE "public"."_penstock_new_262036a5" ADD PRIMARY KEY ("id")
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ prepare the swap

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
SELECT 'yes' WHERE to_regclass($1) IS NOT NULL
SELECT state FROM "public"."_penstock_tables" WHERE name = $1
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DROP TABLE IF EXISTS "public"."_penstock_old_262036a5"
CREATE TABLE "public"."_penstock_old_262036a5" ("id" bigint NOT NULL, "note" character varying(20), "at" timestamp without time zone, PRIMARY KEY ("id"))
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_old_262036a5"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_old_262036a5"''::regclass, who); END LOOP; END'
LOCK TABLE "public"."old" IN EXCLUSIVE MODE
INSERT INTO "public"."_penstock_old_262036a5" ("id", "note", "at") SELECT "id", "note", "at" FROM "public"."old" WHERE "id" IS NOT NULL
ANALYZE "public"."_penstock_old_262036a5"
DELETE FROM "public"."old"
WITH _penstock_kept AS (INSERT INTO "public"."old" ("id", "size", "note", "at") OVERRIDING SYSTEM VALUE SELECT n."id", n."size", t."note", t."at" FROM "public"."_penstock_new_262036a5" n JOIN "public"."_penstock_old_262036a5" t ON n."id" = t."id") INSERT INTO "public"."old" ("id", "size") OVERRIDING SYSTEM VALUE SELECT n."id", n."size" FROM "public"."_penstock_new_262036a5" n LEFT JOIN "public"."_penstock_old_262036a5" t ON n."id" = t."id" WHERE t."id" IS NULL
DROP TABLE "public"."_penstock_old_262036a5"
DROP TABLE "public"."_penstock_new_262036a5"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap in a shared transaction

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 3800b3d6
DROP TABLE IF EXISTS "public"."_penstock_new_262036a5", "public"."_penstock_old_262036a5"
commit
-- ^ clean up


-- ======== A copy that replaces a table
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
-- ^ match the columns: [{"Kinds":{"name":"text"},"RefusesNull":true},null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'the constraint ' || conname, '' FROM pg_constraint WHERE conrelid = $1::regclass AND contype IN ('c', 'f') UNION ALL SELECT 'the index ' || relname, '' FROM pg_index JOIN pg_class ON oid = indexrelid WHERE indrelid = $1::regclass AND NOT indisprimary UNION ALL SELECT 'the collation of column ' || attname, collname::text FROM pg_attribute JOIN pg_collation c ON c.oid = attcollation WHERE attrelid = $1::regclass AND NOT attisdropped AND collname <> 'default'
-- ^ list the parts

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_9e7ae434"
CREATE TABLE "public"."_penstock_new_9e7ae434" ("id" BIGINT, "name" TEXT)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_9e7ae434"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_9e7ae434"''::regclass, who); END LOOP; END'
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
commit
-- ^ stage replaced

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_9e7ae434" ("id", "name") FROM STDIN (FORMAT binary)
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT CAST("id" AS TEXT), CAST("name" AS TEXT) FROM "public"."_penstock_new_9e7ae434"
SAVEPOINT _penstock_try
ALTER TABLE "public"."_penstock_new_9e7ae434" ALTER "id" TYPE integer USING "id"::integer, ALTER "name" TYPE character varying(20) USING "name"::text
RELEASE SAVEPOINT _penstock_try
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT 'found' FROM "public"."_penstock_new_9e7ae434" WHERE "id" IS NULL LIMIT 1
SELECT 'found' FROM "public"."_penstock_new_9e7ae434" WHERE "name" IS NULL LIMIT 1
ALTER TABLE "public"."_penstock_new_9e7ae434" ALTER COLUMN "id" SET NOT NULL, ALTER COLUMN "name" SET NOT NULL, ADD PRIMARY KEY ("id")
commit
-- ^ keep the constraints

SELECT state FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SAVEPOINT _penstock_swap
ROLLBACK TO SAVEPOINT _penstock_swap
SELECT conname, conrelid::regclass::text, (conrelid = confre ... 6d479cf6
DELETE FROM "public"."replaced"
ALTER TABLE "public"."replaced" DROP COLUMN "gone"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
DELETE FROM "public"."replaced"
INSERT INTO "public"."replaced" ("id", "name") OVERRIDING SYSTEM VALUE SELECT n."id", n."name" FROM "public"."_penstock_new_9e7ae434" n
DROP TABLE "public"."_penstock_new_9e7ae434"
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
commit
-- ^ swap

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
DROP TABLE IF EXISTS "public"."_penstock_new_9e7ae434"
DROP TABLE IF EXISTS "public"."_penstock_old_9e7ae434"
DROP TABLE IF EXISTS "public"."_penstock_ref_9e7ae434"
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
LOCK TABLE "public"."_penstock_tables"
SELECT name FROM "public"."_penstock_tables" WHERE revision > 0 ORDER BY name
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
DELETE FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name = $1
commit
-- ^ end the copy


-- ======== A copy with --upsert
SELECT coalesce(max(t.oid::regtype::text), ''), current_sett ... 73b8519b
-- ^ read the server: [null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT table_schema, table_name FROM information_schema.tables WHERE table_schema NOT IN ('pg_catalog', 'information_schema', 'mysql', 'performance_schema', 'sys')
-- ^ match a missing table: [{"Kinds":{},"RefusesNull":false},"error: blocked true, pending false, needs load false, rejected false"]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
-- ^ match the columns: [{"Kinds":{"at":"time","id":"number","name":"text"},"RefusesNull":false},null]

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT schema_name FROM information_schema.schemata WHERE schema_name = $1
CREATE TABLE IF NOT EXISTS "public"."_penstock_tables" (name ... 73ac9c2e
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT g ... 9fc24168
SELECT revision FROM "public"."_penstock_tables" WHERE name = $1
DROP TABLE IF EXISTS "public"."_penstock_new_0bc437e1"
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, $2, $3)
CREATE TABLE "public"."_penstock_new_0bc437e1" ("id" integer NOT NULL, "name" character varying(20), "at" timestamp without time zone)
DO E'DECLARE who regrole; BEGIN FOR who IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl) WHERE oid = E''"public"."_penstock_new_0bc437e1"''::regclass AND pg_has_role(relowner, ''USAGE'') AND grantee <> relowner AND grantee IN (to_regrole(''anon''), to_regrole(''authenticated'')) LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'', E''"public"."_penstock_new_0bc437e1"''::regclass, who); END LOOP; END'
commit
-- ^ create the staging table

SELECT 'found' FROM "public"."_penstock_tables" WHERE name = $1
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT attname, enumlabel FROM pg_attribute JOIN pg_enum ON enumtypid = atttypid WHERE attrelid = $1::regclass
SELECT set_config('backend_flush_after', '1MB', true) WHERE  ... c2a0e067
COPY "public"."_penstock_new_0bc437e1" ("id", "name", "at") FROM STDIN
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
INSERT INTO "public"."_penstock_tables" (name, revision, state) VALUES ($1, 0, '{}')
commit
-- ^ write a range

SELECT count(*) FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
UPDATE "public"."_penstock_tables" SET revision = $1, state = $2 WHERE name = $3 AND revision = $4
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
commit
-- ^ end the ranges

SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT name, revision, state FROM "public"."_penstock_tables" WHERE name = $1
SELECT a.attname, CASE WHEN t.typtype <> 'd' AND t.typcatego ... c4d438ee
SELECT indexrelid::text, attname FROM pg_index JOIN pg_attri ... 484b9ab4
SELECT nspname, relname FROM pg_constraint JOIN pg_class c ON c.oid = confrelid JOIN pg_namespace n ON n.oid = relnamespace WHERE conrelid = $1::regclass AND NOT condeferrable
SELECT pg_catalog.current_setting('TimeZone')
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
SET LOCAL lock_timeout = '60s'; SET CONSTRAINTS ALL DEFERRED
SELECT pg_catalog.set_config('TimeZone', $1, true)
SELECT 'found' FROM "public"."_penstock_new_0bc437e1" AS n LIMIT 1
SELECT revision, state FROM "public"."_penstock_tables" WHERE name = $1 FOR SHARE
SELECT 'found' FROM "public"."_penstock_new_0bc437e1" AS n WHERE n."id" IS NULL LIMIT 1
SELECT CAST(n."id" AS TEXT) FROM "public"."_penstock_new_0bc437e1" AS n GROUP BY n."id" HAVING count(*) > 1 LIMIT 1
WITH u AS (UPDATE "public"."upserted" AS t SET "name" = n."name", "at" = n."at" FROM "public"."_penstock_new_0bc437e1" AS n WHERE t."id" = n."id" RETURNING 1), i AS (INSERT INTO "public"."upserted" ("id", "name", "at") OVERRIDING SYSTEM VALUE SELECT n."id", n."name", n."at" FROM "public"."_penstock_new_0bc437e1" AS n WHERE NOT EXISTS (SELECT 1 FROM "public"."upserted" AS t WHERE t."id" = n."id") ORDER BY n."id" RETURNING 1) SELECT (SELECT count(*) FROM u), (SELECT count(*) FROM i)
commit
-- ^ add the rows: [{"added":[{"table":"public.upserted","inserted":1,"updated":1}]},null]

begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
DROP TABLE IF EXISTS "public"."_penstock_new_0bc437e1"
DROP TABLE IF EXISTS "public"."_penstock_old_0bc437e1"
DROP TABLE IF EXISTS "public"."_penstock_ref_0bc437e1"
commit
begin
SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = ... 5e0ce594
LOCK TABLE "public"."_penstock_tables"
SELECT name FROM "public"."_penstock_tables" WHERE revision > 0 ORDER BY name
DELETE FROM "public"."_penstock_tables" WHERE name BETWEEN $1 AND $2
DELETE FROM "public"."_penstock_tables" WHERE name = $1
DELETE FROM "public"."_penstock_tables" WHERE name = $1
commit
-- ^ end the copy

