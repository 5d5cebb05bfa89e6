-- A system-versioned table declares its period columns. The server adds the end of the period to the primary key.
-- Report: https://github.com/debezium/debezium/pull/3917

-- @only mariadb
-- @start

CREATE TABLE t (id INT PRIMARY KEY, v INT,
  s TIMESTAMP(6) GENERATED ALWAYS AS ROW START, e TIMESTAMP(6) GENERATED ALWAYS AS ROW END,
  PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING;
INSERT INTO t (id, v) VALUES (1, 1);
UPDATE t SET v = 2;
DELETE FROM t;
-- @expect c t id=1 v=1 s=...
-- @expect u t id=1 v=2 s=...
-- @expect d t id=1 v=2 s=...
