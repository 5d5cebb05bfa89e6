-- Partial updates have paths with quotes, escapes and last.
-- Manual: binlog_row_value_options

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

SET binlog_row_value_options = PARTIAL_JSON;
INSERT INTO t VALUES (1, JSON_OBJECT('a"b', 1, 'é.x', JSON_ARRAY(1, 2, 3), '', 4, 's', 5, 'n\n', 1, 'p', REPEAT('x', 500)));
UPDATE t SET j = JSON_SET(j, '$."a\\"b"', 2, '$."é.x"[last-1]', 9, '$.""', 7, '$."n\\n"', 3);
UPDATE t SET j = JSON_SET(j, '$.s[0]', 6, '$."é.x"[9]', 8);
UPDATE t SET j = JSON_REMOVE(j, '$[0]."é.x"[last]');
-- @expect anything
