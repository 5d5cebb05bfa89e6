-- A reorganized list lacks a value, so the server discards its row.
-- Derived from: https://github.com/zendesk/maxwell/issues/1764

-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT) PARTITION BY LIST (id) (PARTITION a VALUES IN (1, 2), PARTITION b VALUES IN (3));
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
ALTER TABLE t REORGANIZE PARTITION a INTO (PARTITION a VALUES IN (2));
ALTER TABLE t ADD PARTITION (PARTITION c VALUES IN (1));
INSERT INTO t VALUES (1, 5);
-- @expect c t id=1 v=5
-- @warning shop.t
