-- A migration tool could not update the table without a key that it had just created.
-- Report: https://github.com/jackc/tern/issues/130

-- @config table.insert.only.list=public.schema_version
CREATE TABLE t (id int PRIMARY KEY);
-- @start
CREATE TABLE schema_version AS SELECT 0 AS version;
-- @expect r schema_version version=0
UPDATE schema_version SET version = 1;
-- @no-replica the update is not published
