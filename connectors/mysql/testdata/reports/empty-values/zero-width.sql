-- Columns of width 0, and a TIME of no bytes in a result.
-- Derived from: https://github.com/Altinity/clickhouse-sink-connector/issues/1091

-- @start
CREATE TABLE t (id INT PRIMARY KEY, a CHAR(0), b BINARY(0), c VARCHAR(0), d TIME, e BLOB(0), f DECIMAL(0));
INSERT INTO t VALUES (1, '', '', '', 0, '', 7);
-- @expect c t id=1 a='' b=0x c='' d=0s e=0x f=7
