-- A generated column was in the snapshot and not in the stream. PostgreSQL 18 can publish those that are stored.
-- Derived from: https://github.com/spiceai/spiceai/pull/11255

-- @config column.exclude.list=public.t.b
-- @version 18
CREATE TABLE t (id int PRIMARY KEY, a int GENERATED ALWAYS AS (v * 2) STORED, b int GENERATED ALWAYS AS (v * 3), v int);
CREATE PUBLICATION dbz_publication FOR TABLE t WITH (publish_generated_columns = stored);
INSERT INTO t (id, v) VALUES (1, 1);
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 a=2 v=1
-- @expect u t id=1 a=4 v=2
