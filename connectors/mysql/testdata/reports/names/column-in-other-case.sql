-- DDL names columns in another case than their definition.
-- Derived from: https://github.com/risingwavelabs/risingwave/pull/26878

-- @start

CREATE TABLE t (id INT, v INT, Extra INT, PRIMARY KEY (ID));
ALTER TABLE t DROP EXTRA, ADD w INT AFTER V;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
