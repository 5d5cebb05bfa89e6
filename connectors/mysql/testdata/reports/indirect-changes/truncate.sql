-- TRUNCATE is logged as a statement, without rows.
-- Report: https://github.com/zendesk/maxwell/issues/1012

-- @config skipped.operations=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
truncate /* all */ `shop`.t;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @expect t t
-- @expect c t id=1 v=1
-- @replay
