-- One RENAME moves a table and puts a view in its place, while the connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/1881

CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE VIEW x AS SELECT 1 AS id;
-- @start
-- @stop
RENAME TABLE t TO u, x TO t;
INSERT INTO u VALUES (1, 1);
ALTER TABLE u ADD w INT;
-- @start
-- @expect c u id=1 v=1
