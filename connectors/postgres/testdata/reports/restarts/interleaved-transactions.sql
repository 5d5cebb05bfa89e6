-- After a restart, the changes of a transaction that had begun before the offset were taken for processed.
-- Report: https://github.com/risingwavelabs/risingwave/issues/14060

CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @session long
BEGIN;
INSERT INTO t VALUES (1);
-- @session main
INSERT INTO t VALUES (2);
-- @expect c t id=2
-- @stop

-- @session long
INSERT INTO t VALUES (3);
COMMIT;
-- @start
-- @expect c t id=1
-- @expect c t id=3
