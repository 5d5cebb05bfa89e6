-- An object mixes values that are stored in its index with a string whose length takes two bytes.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/129

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, JSON_OBJECT('z', TRUE, 'y', -1, 'ab', REPEAT('x', 300)));
-- @expect c t id=1 j='{"y": -1, "z": true, "ab": "xxxx...
