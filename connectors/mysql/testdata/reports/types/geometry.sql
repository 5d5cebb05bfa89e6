-- A geometry is stored with its SRID in front of the well-known binary form.
-- Report: https://github.com/osheroff/mysql-binlog-connector-java/issues/123

CREATE TABLE t (id INT PRIMARY KEY, g GEOMETRY);
-- @start

INSERT INTO t VALUES (1, ST_GeomFromText('POINT(1 2)', 3857));
-- @expect c t id=1 g={wkb=0x0101000000000000000000f03f0000000000000040 srid=3857}
