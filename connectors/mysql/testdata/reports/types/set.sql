-- The log has a SET as a bitmap, here of two bytes.
-- Report: https://github.com/debezium/debezium/pull/88

CREATE TABLE t (id INT PRIMARY KEY, s SET('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'));
-- @start

INSERT INTO t VALUES (1, 'i,a'), (2, '');
-- @expect c t id=1 s='a,i'
-- @expect c t id=2 s=''
