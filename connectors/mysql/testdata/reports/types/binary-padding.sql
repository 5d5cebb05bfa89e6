-- The log leaves out the zero bytes at the end of a BINARY value.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/169

CREATE TABLE t (id INT PRIMARY KEY, a BINARY(4), b BINARY(2));
-- @start

INSERT INTO t VALUES (1, X'00010000', X'0000');
-- @expect c t id=1 a=0x00010000 b=0x0000
