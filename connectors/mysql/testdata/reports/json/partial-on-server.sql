-- The whole server logs partial updates before the connector starts.
-- Report: https://github.com/dbtrail/dbtrail/issues/777

-- @only mysql
-- @global binlog_row_value_options=PARTIAL_JSON
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
INSERT INTO t VALUES (1, '[1, "some text that stays"]'), (2, NULL);
-- @start
-- @expect anything

UPDATE t SET j = JSON_REPLACE(j, '$[0]', 2);
-- @expect u t id=1 j='[2, "some text that stays"]'
