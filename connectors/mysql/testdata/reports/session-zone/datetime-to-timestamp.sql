-- A DATETIME becomes a TIMESTAMP in a session that is not in UTC.
-- Report: https://github.com/github/gh-ost/issues/247

CREATE TABLE t (id INT PRIMARY KEY, v DATETIME);
-- @start
SET time_zone = '+08:00';
ALTER TABLE t MODIFY v TIMESTAMP NULL;
INSERT INTO t VALUES (1, '2020-01-01 08:00:00');
-- @expect c t id=1 v='2020-01-01T00:00:00Z'
