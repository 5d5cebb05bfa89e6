-- An unlogged ALTER changes the charset, and a logged one follows.
-- Derived from: https://github.com/zendesk/maxwell/issues/2215

-- @global binlog_row_metadata=FULL
CREATE TABLE t (id INT PRIMARY KEY, v CHAR(2) CHARSET latin1);
-- @start
-- @stop
SET sql_log_bin = 0;
ALTER TABLE t MODIFY v CHAR(2) CHARSET koi8r;
SET sql_log_bin = 1;
INSERT INTO t VALUES (1, 'я');
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v='я'
