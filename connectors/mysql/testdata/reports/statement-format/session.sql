-- One session logs statements. Its change must not be lost in silence.
-- Report: https://github.com/dbtrail/dbtrail/issues/776

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_format = STATEMENT;
INSERT INTO t VALUES (1, 1);
-- @refused binlog_format
