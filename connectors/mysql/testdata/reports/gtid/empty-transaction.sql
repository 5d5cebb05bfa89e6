-- An empty transaction is injected and later purged. It must be part of the stored set.
-- Manual: MySQL, skipping transactions with GTIDs

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1';
BEGIN;
COMMIT;
-- @stop
-- @purge-log
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
