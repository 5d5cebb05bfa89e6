-- A partition whose name is a keyword is reorganized. Then a row moves between partitions.
-- Report: https://github.com/zendesk/maxwell/issues/1764

CREATE TABLE t (id INT, v INT) PARTITION BY RANGE (v) (PARTITION start VALUES LESS THAN (9));
-- @start

ALTER TABLE t REORGANIZE PARTITION start INTO (PARTITION a VALUES LESS THAN (2), PARTITION b VALUES LESS THAN (9));
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

UPDATE t SET v = 5;
-- @expect u t id=1 v=5
