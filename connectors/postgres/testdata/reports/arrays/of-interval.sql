-- A column with an array of intervals was missing from the events. Debezium leaves it out, so validation must name it.
-- Report: https://github.com/risingwavelabs/risingwave/issues/16882

CREATE TABLE t (id int PRIMARY KEY, waits interval[], v int);
-- @invalid public.t waits text.fallback
-- @config text.fallback=false
-- @start
INSERT INTO t VALUES (1, '{1 day}', 2);
-- @expect c t id=1 v=2
