-- The era of a date was lost, so that 1991 BC was the same as 1991.
-- Report: https://github.com/airbytehq/airbyte/issues/14590

CREATE TABLE t (id int PRIMARY KEY, v date);
-- @start
INSERT INTO t VALUES (1, '1991-02-10 BC'), (2, '1991-02-10');
-- @expect c t id=1 v=-1990-02-10
-- @expect c t id=2 v=1991-02-10
