-- A key that is stored out of line was missing from an update, and the values of another row were used.
-- Report: https://github.com/ClickHouse/ClickHouse/pull/111552

-- @allow-repeats the update has an old row with only the key
CREATE TABLE t (v int, id text PRIMARY KEY);
ALTER TABLE t ALTER id SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, repeat('x', 2500));
-- @start
UPDATE t SET v = 2;
-- @expect r t v=1 id='xxx...
-- @expect u t v=2 id='xxx...
