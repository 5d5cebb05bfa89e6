-- A session updates with minimal images. Columns that the log lacks must not become null.
-- Report: https://github.com/pingcap/dm/issues/2091

CREATE TABLE t (id INT PRIMARY KEY, v INT, w INT);
-- @start

INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3

SET binlog_row_image = MINIMAL;
UPDATE t SET v = 5;
-- @refused binlog_row_image
