-- LOAD DATA is logged as rows, and then as a statement.
-- Report: https://github.com/go-mysql-org/go-mysql/pull/11

-- @own-server --secure-file-priv=
CREATE TABLE t (id INT PRIMARY KEY, v INT);
SELECT 1, 1 INTO OUTFILE 'rows.txt';
-- @start
LOAD DATA INFILE 'rows.txt' INTO TABLE t;
-- @expect c t id=1 v=1
SET binlog_format = STATEMENT;
LOAD DATA INFILE 'rows.txt' REPLACE INTO TABLE t;
-- @refused statement shop.t
