-- Opaque values are very short and very long.
-- Report: https://github.com/vitessio/vitess/issues/19103

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start
INSERT INTO t VALUES (1, CAST(CAST(1.99 AS DECIMAL(3,2)) AS JSON)), (2, JSON_ARRAY(b'1', REPEAT(x'ff', 57), REPEAT(x'01', 20000), x''));
-- @expect anything
