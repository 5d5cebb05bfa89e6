-- The propagated type of a column was serial in the snapshot and int4 in the stream. It has to be the same.
-- Report: https://github.com/debezium/debezium/pull/7851

-- @config column.propagate.source.type=.*
CREATE TABLE t (id serial PRIMARY KEY);
INSERT INTO t DEFAULT VALUES;
-- @start
-- @expect r t id=1
-- @field id INT4

INSERT INTO t DEFAULT VALUES;
-- @expect c t id=2
-- @field id INT4
