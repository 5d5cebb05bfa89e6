-- The end of a snapshot was not stored while no change followed, so each start took it again.
-- Report: https://github.com/Altinity/clickhouse-sink-connector/issues/1379

CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE empty (id int PRIMARY KEY);
INSERT INTO a VALUES (1);
-- @start
-- @expect r a id=1
-- @kill
-- @start
-- @expect nothing
