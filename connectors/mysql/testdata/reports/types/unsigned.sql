-- Row images do not show whether an integer has a sign.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/104

CREATE TABLE t (id INT PRIMARY KEY, a TINYINT UNSIGNED, b SMALLINT UNSIGNED, c INT UNSIGNED);
-- @start

INSERT INTO t VALUES (1, 255, 41002, 4294967293);
-- @expect c t id=1 a=255 b=41002 c=4294967293
