-- Two tables have names that differ only in case.
-- Derived from: https://github.com/apache/flink-cdc/pull/3996

CREATE TABLE T (id INT PRIMARY KEY, x INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE T ADD y INT;
INSERT INTO T VALUES (1, 2, 3);
-- @expect c T id=1 x=2 y=3

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
