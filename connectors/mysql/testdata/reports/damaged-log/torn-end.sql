-- The disk was full, so a file ends in the middle of an event. No committed transaction is missing.
-- Report: https://github.com/alibaba/otter/issues/158

-- @own-server --innodb-flush-log-at-trx-commit=1
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @stop
INSERT INTO t VALUES (2, 2);
-- @damage-log torn
INSERT INTO t VALUES (3, 3);
-- @start
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @restart
INSERT INTO t VALUES (4, 4);
-- @expect c t id=4 v=4
