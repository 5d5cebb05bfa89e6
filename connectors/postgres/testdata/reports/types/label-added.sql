-- The schema of an enum lacked a label that was added while the connector ran.
-- Report: https://github.com/debezium/debezium/pull/7668

CREATE TYPE mood AS ENUM ('sad');
CREATE TABLE t (id int PRIMARY KEY, v mood);
-- @start
INSERT INTO t VALUES (1, 'sad');
-- @expect c t id=1 v='sad'

ALTER TYPE mood ADD VALUE 'glad';
INSERT INTO t VALUES (2, 'glad');
-- @expect c t id=2 v='glad'
-- @field v sad,glad
