-- A SET has the empty string as a member.
-- Derived from: https://github.com/vitessio/vitess/issues/15750

CREATE TABLE t (id INT PRIMARY KEY, s SET('', 'a', 'b'), r SET('a', '', 'b'));
-- @start

INSERT INTO t VALUES (1, 3, 3), (2, 7, 7), (3, 1, 6);
-- @expect anything
