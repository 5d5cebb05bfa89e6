-- Numbers with ZEROFILL are in the key and beside it.
-- Report: https://github.com/apache/flink-cdc/pull/1197

-- @config snapshot.chunk.size=1
CREATE TABLE t (id INT(8) ZEROFILL PRIMARY KEY, d DECIMAL(8,2) ZEROFILL DEFAULT 8, f FLOAT ZEROFILL DEFAULT 1.5, b BIGINT(30) ZEROFILL DEFAULT 10);
INSERT INTO t (id) VALUES (8);
-- @start
-- @expect r t id=8 d=8.00 f=1.5 b=10
INSERT INTO t (id) VALUES (10);
-- @expect c t id=10 d=8.00 f=1.5 b=10
