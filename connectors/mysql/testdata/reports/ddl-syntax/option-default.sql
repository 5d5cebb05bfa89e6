-- A numeric table option is set to DEFAULT.
-- Report: https://github.com/zendesk/maxwell/pull/2053

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ALGORITHM=COPY, ADD w INT, STATS_SAMPLE_PAGES=DEFAULT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
