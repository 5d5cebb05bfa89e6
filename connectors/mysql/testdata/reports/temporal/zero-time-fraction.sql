-- A TIME of zero seconds still has the bytes of its fraction.
-- Report: https://github.com/apache/shardingsphere/pull/30178

CREATE TABLE t (id INT PRIMARY KEY, a TIME(3), b TIME(3), v INT);
-- @start

INSERT INTO t VALUES (1, '00:00:00', '00:00:00.5', 7);
-- @expect c t id=1 a=0s b=500ms v=7
