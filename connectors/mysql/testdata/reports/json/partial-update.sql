-- A session logs only the difference of a document. The update must not be dropped.
-- Report: https://github.com/PeerDB-io/peerdb/pull/4538

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT, j JSON);
-- @start

SET binlog_row_value_options = PARTIAL_JSON;
INSERT INTO t VALUES (1, 1, '{"a": 1, "pad": "some text that stays"}');
UPDATE t SET v = 2, j = JSON_SET(j, '$.a', 2);
-- @expect c t id=1 ...
-- @expect u t id=1 v=2 j='{"a": 2, "pad": "some text that stays"}'
