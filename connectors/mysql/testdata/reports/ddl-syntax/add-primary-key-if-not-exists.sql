-- A second primary key is added on a condition, which changes nothing.
-- Report: https://github.com/debezium/debezium/pull/6457

-- @only mariadb
-- @show key
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD PRIMARY KEY IF NOT EXISTS (v);
INSERT INTO t VALUES (1, 2);
-- @expect c t [id=1] id=1 v=2
