-- Old rows have no bytes in spatial columns that were added as NOT NULL.
-- Report: https://github.com/zendesk/maxwell/issues/667

-- @config event.converting.failure.handling.mode=warn
-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD p POINT NOT NULL, ADD g GEOMETRY NOT NULL;
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1 ...
-- @expect u t id=1 v=2 ...
