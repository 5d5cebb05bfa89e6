-- The reader looked up the published tables in the catalog, where a dropped one is missing.
-- Derived from: https://github.com/MaterializeInc/materialize/pull/26281

-- @show key
-- @no-replica the table is dropped
CREATE TABLE gone (id int PRIMARY KEY, v text NOT NULL);
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

INSERT INTO gone VALUES (1, 'a');
DROP TABLE gone;
INSERT INTO t VALUES (2);
-- @start
-- @expect c gone [id=1] id=1 v='a'
-- @expect c t [id=2] id=2
