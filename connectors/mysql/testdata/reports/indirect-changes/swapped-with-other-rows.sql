-- A loaded table replaces a captured one. Something must say that its rows get no events.
-- Manual: RENAME TABLE

-- @no-replica the log has no rows for t
-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE TABLE n LIKE t;
INSERT INTO n VALUES (5, 5);
RENAME TABLE t TO old, n TO t;
-- @warning shop.t
