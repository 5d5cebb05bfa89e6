-- A change of one table refreshed the schemas of all, and the change of the second table was never noticed.
-- Report: https://github.com/PeerDB-io/peerdb/pull/2723

CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY);
-- @start
INSERT INTO b VALUES (1);
ALTER TABLE a ADD v int;
ALTER TABLE b ADD w int;
INSERT INTO a VALUES (1, 1);
-- @expect c b id=1
-- @expect c a id=1 v=1

INSERT INTO b VALUES (2, 2);
-- @expect c b id=2 w=2
-- @replay
