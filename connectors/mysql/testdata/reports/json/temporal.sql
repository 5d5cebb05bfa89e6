-- Dates and times in a document are packed in another way than in columns.
-- Report: https://github.com/blackbeam/rust_mysql_common/issues/145

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, JSON_ARRAY(DATE '2020-01-02', TIME '-01:02:03', TIMESTAMP '2020-01-02 03:04:05.6'));
-- @expect c t id=1 j='["2020-01-02", "-01:02:03.000000", "2020-01-02 03:04:05.600000"]'
