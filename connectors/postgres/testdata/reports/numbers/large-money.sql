-- An amount of money above 1,000 failed, because of the comma in its text.
-- Report: https://github.com/airbytehq/airbyte/issues/7870

CREATE TABLE t (id int PRIMARY KEY, v money);
-- @start
INSERT INTO t VALUES (1, '1000.01'), (2, '92233720368547758.07');
-- @expect c t id=1 v=1000.01
-- @expect c t id=2 v=92233720368547758.07
