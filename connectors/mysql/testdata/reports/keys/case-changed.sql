-- A key changes only in case. It is the same for the server, but not for a topic.
-- Derived from: https://github.com/Altinity/clickhouse-sink-connector/issues/9

CREATE TABLE t (id VARCHAR(9) PRIMARY KEY);
-- @start

INSERT INTO t VALUES ('a');
UPDATE t SET id = 'A';
-- @expect c t id='a'
-- @expect d t id='a'
-- @expect c t id='A'
