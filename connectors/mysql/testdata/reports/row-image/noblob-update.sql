-- An update leaves a TEXT column unchanged, so a NOBLOB image lacks it. It must not become null.
-- Report: https://github.com/github/gh-ost/issues/573

-- @no-replica the placeholder differs from the value
CREATE TABLE t (id INT PRIMARY KEY, v INT, body TEXT);
-- @start

SET binlog_row_image = NOBLOB;
INSERT INTO t VALUES (1, 1, 'long');
UPDATE t SET v = 2;
-- @expect c t id=1 v=1 body='long'
-- @expect u t id=1 v=2 body='__debezium_unavailable_value'
