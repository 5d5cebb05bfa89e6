-- A column is declared with an SRID.
-- Report: https://github.com/zendesk/maxwell/issues/1567

-- @only mysql
-- @start

CREATE TABLE t (id INT PRIMARY KEY, p POINT NOT NULL SRID 3857);
INSERT INTO t VALUES (1, ST_GeomFromText('POINT(1 2)', 3857));
-- @expect c t id=1 p={x=1 y=2 wkb=0x0101000000000000000000f03f0000000000000040 srid=3857}
