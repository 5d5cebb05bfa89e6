-- A session with minimal images sets every column, so nothing is missing.
-- Derived from: https://github.com/github/gh-ost/issues/230

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_row_image = MINIMAL;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
