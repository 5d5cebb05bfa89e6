-- A collation implies its character set. A column that is modified without one takes the table's.
-- Derived from: https://github.com/debezium/debezium/pull/97

-- @start

CREATE TABLE t (id INT PRIMARY KEY, v TEXT COLLATE koi8r_bin) COLLATE cp1251_bin;
INSERT INTO t VALUES (1, 'ж');
ALTER TABLE t MODIFY v TEXT;
INSERT INTO t VALUES (2, 'ж');
-- @expect c t id=1 v='ж'
-- @expect c t id=2 v='ж'
