-- Decimal numbers are stored in groups of nine digits. These have groups of zeros and negative fractions.
-- Derived from: https://github.com/jeremycole/mysql_binlog/pull/1

CREATE TABLE t (id INT PRIMARY KEY, a DECIMAL(65, 30), b DECIMAL(4, 4), c DECIMAL(19));
-- @start

INSERT INTO t VALUES (1, -1000000000.000000000000000000000000000001, -0.0001, 9999999999999999999);
-- @expect c t id=1 a=-1000000000.000000000000000000000000000001 b=-0.0001 c=9999999999999999999
