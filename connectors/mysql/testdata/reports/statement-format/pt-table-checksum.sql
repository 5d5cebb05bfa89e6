-- pt-table-checksum logs statements that read a captured table, but change only its own.
-- Report: https://github.com/pingcap/tidb/issues/7552

CREATE DATABASE percona;
CREATE TABLE percona.checksums (tbl CHAR(9) PRIMARY KEY, n INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_format = STATEMENT;
DELETE FROM percona.checksums WHERE tbl = 't';
REPLACE INTO percona.checksums SELECT 't', COUNT(*) FROM shop.t;
SET binlog_format = ROW;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
