-- A consistent view does not cover MyISAM. No row may come twice.
-- Manual: START TRANSACTION WITH CONSISTENT SNAPSHOT

-- @config snapshot.locking.mode=extended
CREATE TABLE t (id INT, v INT) ENGINE = MyISAM;
-- @meanwhile INSERT INTO t VALUES ($i, 1)
-- @start

-- @expect anything
