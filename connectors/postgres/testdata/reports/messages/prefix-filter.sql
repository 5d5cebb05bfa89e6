-- Each reader of a database got all messages, including those meant for others.
-- Report: https://github.com/apache/flink-cdc/pull/4387

-- @since 14
-- @config message.prefix.include.list=orders.*
CREATE TABLE t (id int PRIMARY KEY);
-- @start
SELECT pg_logical_emit_message(true, 'other', 'a');
SELECT pg_logical_emit_message(true, 'orders_eu', 'b');
-- @expect m orders_eu b
