-- A column has attributes for other storage engines.
-- Report: https://github.com/debezium/debezium/pull/7786

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD w INT NOT SECONDARY COLUMN_FORMAT FIXED STORAGE DISK;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
