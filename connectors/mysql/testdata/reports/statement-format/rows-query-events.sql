-- The server logs the statement in front of its rows. This is not statement logging.
-- Report: https://github.com/alibaba/canal/issues/524

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @mysql SET binlog_rows_query_log_events = ON
-- @mariadb SET binlog_annotate_row_events = ON
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
