-- NULL is stored in a column with a default.
-- Report: https://github.com/airbytehq/airbyte/issues/28968

-- @config skip.messages.without.change=true
CREATE TABLE t (id INT PRIMARY KEY, v INT DEFAULT 5);
INSERT INTO t VALUES (1, NULL);
-- @start
UPDATE t SET v = 5;
UPDATE t SET v = NULL;
-- @expect r t id=1 v=null
-- @expect u t id=1 v=5
-- @expect u t id=1 v=null
