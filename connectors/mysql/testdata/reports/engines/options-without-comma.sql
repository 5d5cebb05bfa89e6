-- Table options follow each other without commas.
-- Derived from: https://github.com/zendesk/maxwell/issues/1886

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
-- @stop
ALTER TABLE t ENCRYPTION = 'N' COMPRESSION = 'none', ADD w INT;
INSERT INTO t VALUES (2, 2, 2);
ALTER TABLE t DROP w;
-- @start
-- @expect c t id=2 v=2 w=2
