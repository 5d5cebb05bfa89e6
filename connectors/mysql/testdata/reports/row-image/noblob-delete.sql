-- The NOBLOB image of a deleted row lacks a BLOB column that can't be null.
-- Report: https://github.com/readysettech/readyset/issues/1257

-- @no-replica the placeholder differs from the value
-- @config unavailable.value.placeholder=NA
CREATE TABLE t (id INT PRIMARY KEY, b BLOB NOT NULL);
-- @start

SET binlog_row_image = NOBLOB;
INSERT INTO t VALUES (1, X'01');
DELETE FROM t;
-- @expect c t id=1 b=0x01
-- @expect d t id=1 b=0x4e41
