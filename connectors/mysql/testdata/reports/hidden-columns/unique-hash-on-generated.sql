-- A unique key on a long generated column is added and dropped. The hash column comes and goes with it.
-- Report: https://github.com/debezium/debezium/pull/7211

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(2000) AS (CONCAT('x', id)) STORED);
-- @start

CREATE UNIQUE INDEX k ON t (v);
ALTER TABLE t ADD w BIGINT;
INSERT INTO t (id, w) VALUES (1, 7);
DROP INDEX k ON t;
INSERT INTO t (id, w) VALUES (2, 8);
-- @expect c t id=1 v='x1' w=7
-- @expect c t id=2 v='x2' w=8
-- @replay
