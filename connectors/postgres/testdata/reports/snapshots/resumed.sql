-- A snapshot that was interrupted began again with the first table.
-- Report: https://github.com/readysettech/readyset/issues/1721

CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY);
CREATE TABLE z (id int PRIMARY KEY);
INSERT INTO a SELECT generate_series(1, 3);
INSERT INTO b VALUES (1);
INSERT INTO z VALUES (1);
-- @hold-snapshot gate
-- @received 3
-- @kill
-- @release-snapshot
-- @start
-- @expect 3 times r a id=$i
-- @expect r b id=1
-- @expect r z id=1
