-- An unlogged ALTER changes the sign, and a logged one follows.
-- Derived from: https://github.com/zendesk/maxwell/issues/2215

-- @global binlog_row_metadata=FULL
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @stop
SET sql_log_bin = 0;
ALTER TABLE t MODIFY v INT UNSIGNED;
SET sql_log_bin = 1;
INSERT INTO t VALUES (1, 4000000000);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v=4000000000
