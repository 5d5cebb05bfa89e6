-- A publication with capitals in its name was created, and then not found by the stream.
-- Report: https://github.com/ClickHouse/ClickHouse/pull/107423

-- @config publication.name=My_Publication
CREATE TABLE t (id int PRIMARY KEY);
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1
