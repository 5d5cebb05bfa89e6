-- The defaults of columns were in the schema of the snapshot, and were lost with the first change.
-- Report: https://github.com/debezium/debezium/pull/2339

CREATE TABLE t (id int PRIMARY KEY, v text DEFAULT 'it''s');
INSERT INTO t VALUES (1);
-- @start
-- @expect r t id=1 v='it's'
-- @field v default=it's

INSERT INTO t VALUES (2, NULL);
-- @expect c t id=2 v=null
-- @field v optional=true default=it's
