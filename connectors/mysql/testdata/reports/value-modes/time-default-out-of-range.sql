-- The default of a TIME does not fit Connect's type.
-- Report: https://github.com/debezium/debezium/pull/5022

-- @config time.precision.mode=connect
CREATE TABLE t (id INT PRIMARY KEY, v TIME NOT NULL DEFAULT '-100:00:00');
-- @start
INSERT INTO t VALUES (1, '00:00:01');
-- @expect c t id=1 v=1000
