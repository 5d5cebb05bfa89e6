-- Whole numbers that end with zeros were sent as 7E+3, which the target could not read.
-- Report: https://github.com/airbytehq/airbyte/issues/28303

-- @since 15
-- @config decimal.handling.mode=string
CREATE TABLE t (id int PRIMARY KEY, a numeric(38, 0), b numeric, c numeric(3, -2));
-- @start
INSERT INTO t VALUES (1, 7000, 1e20, 7049);
-- @expect c t id=1 a='7000' b='100000000000000000000' c='7000'
