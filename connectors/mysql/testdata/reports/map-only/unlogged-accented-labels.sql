-- An unlogged ALTER changes the accented-labels, and a logged one follows.
-- Derived from: https://github.com/zendesk/maxwell/issues/2215

-- @global binlog_row_metadata=FULL
CREATE TABLE t (id INT PRIMARY KEY, v ENUM('é','ü') CHARSET latin1);
-- @start
-- @stop
SET sql_log_bin = 0;
ALTER TABLE t MODIFY v ENUM('ü','é') CHARSET latin1;
SET sql_log_bin = 1;
INSERT INTO t VALUES (1, 'é');
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v='é'
