-- A minimal image of a delete contains only the key.
-- Derived from: https://github.com/dbtrail/dbtrail/pull/508

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

SET binlog_row_image = MINIMAL;
DELETE FROM t;
-- @refused binlog_row_image
