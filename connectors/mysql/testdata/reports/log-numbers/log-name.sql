-- The log has the name that RDS gives it.
-- Report: https://github.com/risingwavelabs/risingwave/pull/25919

-- @own-server --log-bin=mysql-bin-changelog
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
FLUSH BINARY LOGS;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @replay
