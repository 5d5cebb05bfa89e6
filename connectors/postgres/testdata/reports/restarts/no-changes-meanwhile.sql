-- After a restart without new changes, the reader searched for its position until it timed out.
-- Report: https://github.com/airbytehq/airbyte/issues/27647

CREATE TABLE t (id int PRIMARY KEY);
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @stop
-- @start
-- @expect nothing
