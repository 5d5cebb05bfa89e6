-- An update in place leaves unused bytes within the stored document.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/issues/287

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, '{"a": "long text", "b": "x", "c": "y"}');
UPDATE t SET j = JSON_REMOVE(JSON_SET(j, '$.a', 's'), '$.b');
-- @expect c t id=1 ...
-- @expect u t id=1 j='{"a": "s", "c": "y"}'
