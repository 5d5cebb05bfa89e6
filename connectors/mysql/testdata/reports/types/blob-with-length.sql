-- The length of a BLOB or TEXT chooses its type, and may not fit into 31 bits.
-- Report: https://github.com/debezium/debezium/pull/3145

-- @start

CREATE TABLE t (id INT PRIMARY KEY, a BLOB(4294967295), b TEXT(63), c TEXT(64));
INSERT INTO t VALUES (1, 'a', 'b', 'c');
-- @expect c t id=1 a=0x61 b='b' c='c'
