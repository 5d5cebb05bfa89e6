-- One partial update inserts, replaces and removes, with quoted keys and array indexes in its paths.
-- Report: https://github.com/vitessio/vitess/pull/17345

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

SET binlog_row_value_options = PARTIAL_JSON;
INSERT INTO t VALUES (1, JSON_OBJECT('a.b', JSON_ARRAY(1, 2, 3), 'padding', REPEAT('x', 300)));
UPDATE t SET j = JSON_REMOVE(JSON_SET(j, '$.z', 1.50, '$."a.b"[last]', 9, '$."a.b"[7]', 4), '$."a.b"[0]');
-- @expect c t id=1 ...
-- @expect u t id=1 j='{"z": 1.50, "a.b": [2, 9, 4], "padding": "xxxx...
