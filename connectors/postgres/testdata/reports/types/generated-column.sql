-- A generated column had values in the snapshot, and was null after each update.
-- Report: https://github.com/airbytehq/airbyte/issues/45338

CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (v * 2) STORED, v int);
INSERT INTO t (id, v) VALUES (1, 1);
-- @config publication.autocreate.mode=disabled
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @invalid public.t twice
-- @config column.exclude.list=public.t.twice
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1
-- @expect u t id=1 v=2
