-- The statement of a row is longer than 255 bytes.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/issues/601

-- @show source.query
-- @config include.query=true
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
-- @mysql SET binlog_rows_query_log_events = ON
-- @start
INSERT INTO t VALUES (1, LEFT('訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂', 1));
-- @expect c t [INSERT INTO t VALUES (1, LEFT('訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂訂', 1))] id=1 v='訂'
