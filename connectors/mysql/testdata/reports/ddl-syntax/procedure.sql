-- A procedure is created and dropped. The DDL and DML in its body are not run.
-- Report: https://github.com/GoDannyLai/binlog_rollback/issues/6

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE PROCEDURE p() BEGIN DELETE FROM t; ALTER TABLE t DROP v; DROP TABLE t; END;
DROP PROCEDURE IF EXISTS p;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
