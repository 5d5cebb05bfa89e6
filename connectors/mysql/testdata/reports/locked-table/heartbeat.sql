-- A batch job has locked the table of the heartbeat query. Changes keep flowing.
-- Manual: heartbeat.action.query

-- @slow it waits for a timeout
-- @config heartbeat.interval.ms=100
-- @config heartbeat.action.query=DELETE FROM shop.beats
CREATE TABLE t (id INT PRIMARY KEY);
CREATE TABLE beats (id INT PRIMARY KEY);
-- @start
-- @stop
-- @session batch
LOCK TABLES beats READ;
-- @session main
INSERT INTO t VALUES (1);
-- @start
-- @expect c t id=1
-- @warning heartbeat.action.query locked
-- @session batch
UNLOCK TABLES;
