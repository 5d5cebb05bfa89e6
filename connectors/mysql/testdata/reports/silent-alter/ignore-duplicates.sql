-- ALTER IGNORE removes duplicates.
-- Derived from: https://github.com/github/gh-ost/issues/1526

-- @only mariadb
-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 1);
-- @expect c t id=2 v=1
ALTER IGNORE TABLE t ADD UNIQUE (v);
-- @warning shop.t
