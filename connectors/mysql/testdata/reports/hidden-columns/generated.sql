-- Virtual and stored columns stand between ordinary ones.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/issues/287

-- @except 11.8 generated columns are not in row images
-- @start

CREATE TABLE t (id INT PRIMARY KEY, a INT AS (id + 1) VIRTUAL, v INT, b INT AS (v * 2) STORED);
INSERT INTO t (id, v) VALUES (1, 5);
UPDATE t SET v = 6;
-- @expect c t id=1 a=2 v=5 b=10
-- @expect u t id=1 a=2 v=6 b=12
