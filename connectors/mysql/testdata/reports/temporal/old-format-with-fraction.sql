-- A table from before MariaDB 10.1 stores fractions in MariaDB's own format.
-- Report: https://github.com/osheroff/mysql-binlog-connector-java/issues/95

-- @only mariadb
-- @global mysql56_temporal_format=OFF
CREATE TABLE t (id INT PRIMARY KEY, a DATETIME(6), b TIME(2), c TIMESTAMP(3) NULL);
-- @start

INSERT INTO t VALUES (1, '2016-12-21 17:57:16.000001', '-01:02:03.45', '2016-12-21 17:57:16.123');
-- @expect c t id=1 a=2016-12-21T17:57:16.000001 b=-1h2m3.45s c='2016-12-21T17:57:16.123Z'
