-- The statement of a row comes from a session with GBK.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/issues/601

-- @only mysql
-- @show source.query
-- @config include.query=true
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
-- @mysql SET binlog_rows_query_log_events = ON
-- @start
SET NAMES gbk;
-- @encoded gbk INSERT INTO t VALUES (1, '订单')
-- @expect c t [INSERT INTO t VALUES (1, '订单')] id=1 v='订单'
