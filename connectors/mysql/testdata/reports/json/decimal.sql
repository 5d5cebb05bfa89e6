-- A decimal number in a document is stored as an opaque value.
-- Report: https://github.com/blackbeam/rust_mysql_common/issues/137

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, JSON_ARRAY(105.0000000000, -0.01));
-- @expect c t id=1 j='[105.0000000000, -0.01]'
