-- A table and then its key column are renamed. The connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/488

-- @slow it takes over a second under load
-- @show key
CREATE TABLE o (oldID BIGINT, PRIMARY KEY (OLDid));
-- @start
-- @stop
ALTER TABLE o RENAME TO t;
ALTER TABLE t CHANGE oldID newID BIGINT (19);
INSERT INTO t VALUES (1);
ALTER TABLE t ADD later INT;
-- @start
-- @expect c t [newID=1] newID=1
