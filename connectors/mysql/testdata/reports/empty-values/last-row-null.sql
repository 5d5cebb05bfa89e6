-- The last row of an event has only nulls.
-- Report: https://github.com/go-mysql-org/go-mysql/pull/69

CREATE TABLE t (v INT);
-- @start
INSERT INTO t VALUES (1), (NULL);
-- @expect c t v=1
-- @expect c t v=null
