-- A table leaves the captured database, changes, and returns.
-- Derived from: https://github.com/pingcap/tiflow/issues/9488

CREATE DATABASE other;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

RENAME TABLE t TO other.t;
ALTER TABLE other.t ADD w INT;
RENAME TABLE other.t TO t;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
