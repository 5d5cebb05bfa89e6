-- Of three documents in a row, one is set to null, one gets an empty difference, and one a real one.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/pull/521

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, a JSON, b JSON, c JSON);
-- @start

SET binlog_row_value_options = PARTIAL_JSON;
INSERT INTO t VALUES (1, '[1]', '[2]', '[3, "some text that stays"]');
UPDATE t SET a = NULL, b = JSON_REMOVE(b, '$.x'), c = JSON_SET(c, '$[0]', 4);
-- @expect c t id=1 ...
-- @expect u t id=1 a=null b='[2]' c='[4, "some text that stays"]'
