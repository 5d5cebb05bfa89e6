-- FLUSH statements are logged.
-- Report: https://github.com/airbytehq/airbyte/issues/9196

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

flush table;
FLUSH PRIVILEGES;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
