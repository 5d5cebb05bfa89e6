-- A column that was dropped and added again under its name was taken for the old one.
-- Report: https://github.com/MaterializeInc/materialize/issues/17927

-- @no-replica the old values are gone without events
CREATE TABLE t (id int PRIMARY KEY, v text);
-- @start
-- @stop

INSERT INTO t VALUES (1, NULL);
ALTER TABLE t DROP v;
ALTER TABLE t ADD v text NOT NULL DEFAULT 'new';
INSERT INTO t VALUES (2, 'b');
-- @start
-- @expect c t id=1 v=null
-- @expect c t id=2 v='b'
