-- Changes of a MyISAM table end with a COMMIT query, and not with an XID event.
-- Report: https://github.com/estuary/connectors/pull/1878

CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
-- @start

INSERT INTO t VALUES (1, 1);
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @replay
