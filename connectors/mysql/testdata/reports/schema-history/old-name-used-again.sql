-- After a rename and a restart, the old name must be free for a new table.
-- Derived from: https://github.com/debezium/debezium/pull/3598

CREATE TABLE t (id INT PRIMARY KEY, x INT);
-- @start

ALTER TABLE t RENAME TO u;
-- @restart
CREATE TABLE IF NOT EXISTS t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
