-- A TRUNCATE failed the reader at each start, with "message not supported".
-- Report: https://github.com/supabase/etl/issues/99

-- @config skipped.operations=t
-- @no-replica truncations are skipped
CREATE TABLE t (id int PRIMARY KEY);
-- @start
TRUNCATE t;
INSERT INTO t VALUES (1);
-- @expect c t id=1
