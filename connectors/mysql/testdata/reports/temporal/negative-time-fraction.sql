-- The fraction of a negative TIME is stored in another way for each width.
-- Report: https://github.com/apache/shardingsphere/pull/39674

CREATE TABLE t (id INT PRIMARY KEY, a TIME(1), b TIME(4), c TIME(6));
-- @start

INSERT INTO t VALUES (1, '-00:00:00.1', '-00:00:01.0001', '-16:08:04.010123');
-- @expect c t id=1 a=-100ms b=-1.0001s c=-16h8m4.010123s
