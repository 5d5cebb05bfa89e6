-- The server converts text for a snapshot. It must not be decoded a second time.
-- Report: https://github.com/apache/flink-cdc/issues/1166

CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9) CHARSET ucs2);
INSERT INTO t VALUES (1, '测试a');
-- @start
-- @expect r t id=1 v='测试a'

DELETE FROM t;
-- @expect d t id=1 v='测试a'
