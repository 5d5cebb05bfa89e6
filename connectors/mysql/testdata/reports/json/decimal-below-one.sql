-- Decimals in JSON have no whole part.
-- Report: https://github.com/vitessio/vitess/issues/20227

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start
INSERT INTO t VALUES (1, JSON_ARRAY(0.1, -0.05, CAST(0 AS DECIMAL(20, 10)), 1000000000.000000001));
-- @expect c t id=1 j='[0.1, -0.05, 0.0000000000, 1000000000.000000001]'
