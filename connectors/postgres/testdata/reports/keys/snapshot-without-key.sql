-- For each row of a table without a key, the snapshot sent the previous record again.
-- Report: https://github.com/debezium/debezium/pull/770

-- @config table.insert.only.list=public.b
CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (v int);
INSERT INTO a VALUES (1);
INSERT INTO b VALUES (7), (7), (NULL);
-- @start
-- @expect r a id=1
-- @expect 2 times r b v=7
-- @expect r b v=null
