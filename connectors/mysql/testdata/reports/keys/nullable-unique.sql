-- A unique key that can be null is added before the primary key. Its column stays optional.
-- Report: https://github.com/debezium/debezium/pull/4195

-- @show key
-- @start

CREATE TABLE t (id INT NOT NULL, v INT);
ALTER TABLE t ADD UNIQUE (v);
ALTER TABLE t ADD PRIMARY KEY (id);
INSERT INTO t VALUES (1, NULL);
-- @expect c t [id=1] id=1 v=null
