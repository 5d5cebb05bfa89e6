-- Snapshot and stream write a document with the same spaces, numbers and escapes.
-- Report: https://github.com/drasi-project/drasi-core/issues/676

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, '{"k":[1.0,1e20,1e-7,18446744073709551615,"<é>,:\\n"]}');
-- @expect c t id=1 j='{"k": [1.0, 1e20, 0.0000001, 18446744073709551615, "<é>,:\\n"]}'
