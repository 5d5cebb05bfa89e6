-- Rows from before a column was added are read afterwards.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/issues/232

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD m INT AFTER id;
INSERT INTO t VALUES (2, 3, 4);
-- @start
-- @expect c t id=1 v=1
-- @expect c t id=2 m=3 v=4
-- @replay
