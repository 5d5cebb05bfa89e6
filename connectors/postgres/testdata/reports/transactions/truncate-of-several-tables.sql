-- A TRUNCATE was ignored. It is one message for several tables, so their events share a position.
-- Report: https://github.com/ConduitIO/conduit-connector-postgres/issues/168

-- @config skipped.operations=none
CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY REFERENCES a);
-- @start
INSERT INTO a VALUES (1);
TRUNCATE a CASCADE;
-- @expect c a id=1
-- @expect t a
-- @expect t b
-- @replay
