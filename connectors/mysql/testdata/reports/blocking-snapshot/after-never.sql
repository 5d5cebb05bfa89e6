-- A blocking snapshot is asked for with snapshot.mode=never.
-- Report: https://github.com/debezium/debezium/pull/5138

-- @allow-repeats a row is loaded again
-- @config snapshot.mode=never
-- @config signal.data.collection=shop.s
CREATE TABLE s (id INT PRIMARY KEY, type TEXT, data TEXT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
INSERT INTO s VALUES (1, 'execute-snapshot', '{"type":"BLOCKING","data-collections":["shop.t"]}');
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
