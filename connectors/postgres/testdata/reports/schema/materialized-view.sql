-- The refresh of a materialized view arrived as changes of a table.
-- Report: https://github.com/xataio/pgstream/issues/630

CREATE TABLE t (id int PRIMARY KEY);
CREATE MATERIALIZED VIEW m AS SELECT id FROM t;
CREATE UNIQUE INDEX ON m (id);
CREATE VIEW v AS SELECT id FROM t;
-- @start
INSERT INTO t VALUES (1);
REFRESH MATERIALIZED VIEW CONCURRENTLY m;
-- @expect c t id=1
