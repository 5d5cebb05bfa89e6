-- A trigger with a definer is created. It writes to a captured table from one that is not captured.
-- Report: https://github.com/debezium/debezium/pull/175

-- @config table.include.list=shop.t
CREATE TABLE u (id INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE DEFINER = `root`@`localhost` TRIGGER copy AFTER INSERT ON u FOR EACH ROW INSERT INTO t VALUES (NEW.id, NEW.id);
INSERT INTO u VALUES (1), (2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
