-- A document contains a binary string.
-- Report: https://github.com/rusuly/MySqlCdc/issues/6

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, JSON_ARRAY(X'cafe'));
-- @expect c t id=1 j='["base64:type15:yv4="]'
