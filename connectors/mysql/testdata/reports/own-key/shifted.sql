-- One UPDATE gives each row the former key of another.
-- Derived from: https://github.com/MaterializeInc/materialize/issues/6553

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1), (2, 2);
UPDATE t SET id = id + 1 ORDER BY id DESC;
-- @expect anything
-- @replay
