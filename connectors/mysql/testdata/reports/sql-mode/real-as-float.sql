-- The mode decides whether REAL has four or eight bytes.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4452

-- @start

CREATE TABLE t (id INT PRIMARY KEY, a REAL);
SET sql_mode = 'REAL_AS_FLOAT';
ALTER TABLE t ADD b REAL;
INSERT INTO t VALUES (1, 0.1, 0.1);
-- @expect c t id=1 a=0.1 b=0.1
