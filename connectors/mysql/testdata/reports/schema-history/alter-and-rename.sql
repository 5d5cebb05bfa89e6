-- One statement changes a table and renames it.
-- Report: https://github.com/debezium/debezium/pull/1158

CREATE TABLE u (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE u RENAME TO t, ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
