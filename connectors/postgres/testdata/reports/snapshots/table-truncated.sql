-- A table that is truncated and filled again looks empty to an older snapshot.
-- Derived from: https://github.com/greenplum-db/gpdb/issues/10216

-- @config table.insert.only.list=public.without_key
-- @config skipped.operations=none
-- @allow-repeats changes come before the rows of the snapshot
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE without_key AS SELECT 1 AS v;
INSERT INTO t VALUES (1);
-- @hold-snapshot gate
TRUNCATE t, without_key;
INSERT INTO t VALUES (2);
INSERT INTO without_key VALUES (2);
-- @release-snapshot
-- @equals t without_key
