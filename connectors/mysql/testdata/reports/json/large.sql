-- A large document uses wider offsets, and stores 32-bit numbers in its index.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/issues/343

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, JSON_ARRAY(1, -70000, NULL, REPEAT('x', 70000), 2));
-- @expect c t id=1 j='[1, -70000, null, "xxxx...
