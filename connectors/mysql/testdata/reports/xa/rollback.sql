-- A prepared transaction is rolled back. Its rows are in the log, but never existed.
-- Report: https://github.com/apache/flink-cdc/issues/1239

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
XA ROLLBACK 'a';
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
