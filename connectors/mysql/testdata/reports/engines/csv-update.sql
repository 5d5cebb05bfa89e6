-- One column of a CSV row is updated.
-- Manual: storage engines

CREATE TABLE t (id INT NOT NULL, v INT NOT NULL) ENGINE = CSV;
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
UPDATE t SET v = 2;
DELETE FROM t;
-- @expect u t id=1 v=2
-- @expect d t id=1 v=2
