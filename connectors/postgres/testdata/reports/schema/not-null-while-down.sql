-- The log does not say whether a column may be null. Here the catalog says no, and an older row has a null.
-- Derived from: https://github.com/MaterializeInc/materialize/pull/10721

CREATE TABLE t (id int PRIMARY KEY, v int);
-- @start
-- @stop

INSERT INTO t VALUES (1, NULL);
UPDATE t SET v = 5;
ALTER TABLE t ALTER v SET NOT NULL;
-- @start
-- @expect c t id=1 v=null
-- @expect u t id=1 v=5
