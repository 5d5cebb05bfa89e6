-- NaN and infinity of a numeric came as other words than the server's. Consumers of Debezium rely on those words.
-- Report: https://github.com/risingwavelabs/risingwave/issues/16395

-- @since 14
-- @config decimal.handling.mode=string
CREATE TABLE t (id int PRIMARY KEY, v numeric);
-- @start
INSERT INTO t VALUES (1, 'NaN'), (2, 'Infinity'), (3, '-Infinity');
-- @expect c t id=1 v='NAN'
-- @expect c t id=2 v='POSITIVE_INFINITY'
-- @expect c t id=3 v='NEGATIVE_INFINITY'
