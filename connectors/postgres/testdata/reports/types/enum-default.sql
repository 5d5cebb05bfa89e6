-- The default of an enum column was missing from the schema.
-- Report: https://github.com/debezium/debezium/pull/3520

CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE t (id int PRIMARY KEY, v mood NOT NULL DEFAULT 'glad');
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1 v='glad'
-- @field v optional=false default=glad
