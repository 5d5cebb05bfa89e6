-- The history is made again, and an old CREATE TABLE IF NOT EXISTS is in the unread log.
-- Derived from: https://github.com/pingcap/dm/issues/1697

CREATE TABLE t (id INT PRIMARY KEY, price INT, qty INT);
-- @start

-- @stop
CREATE TABLE IF NOT EXISTS t (id INT PRIMARY KEY, qty INT, price INT);
INSERT INTO t VALUES (1, 100, 2);
-- @delete-history
-- @config snapshot.mode=recovery
-- @start

-- @expect c t id=1 price=100 qty=2
