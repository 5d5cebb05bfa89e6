-- A vector has a type code that older readers do not know.
-- Manual: MySQL, the VECTOR type

-- @only mysql
-- @start

CREATE TABLE t (id INT PRIMARY KEY, e VECTOR(2), v INT);
INSERT INTO t VALUES (1, STRING_TO_VECTOR('[1.5, -2]'), 3);
-- @expect c t id=1 e=[1.5,-2] v=3
