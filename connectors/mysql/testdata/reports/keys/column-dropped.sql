-- The column of the primary key is dropped, and the key with it.
-- Report: https://github.com/debezium/debezium/pull/3078

-- @show key
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t DROP id;
INSERT INTO t VALUES (1);
-- @expect c t [null] v=1
