-- The log and a snapshot must agree on numbers.
-- Manual: JSON

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, '[-0.0, 1e15, 1e14, 1e16, 1e-5, 1e-15, 1.2345678901234567e-7, 123456789012345678901234, 5e-324, 18446744073709551615, 1234567890123456.7, "\\u007f\\u0000"]');
-- @expect anything
