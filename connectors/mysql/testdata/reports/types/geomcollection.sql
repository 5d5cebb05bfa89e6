-- MySQL shows GEOMETRYCOLLECTION under a shorter name.
-- Report: https://github.com/apache/flink-cdc/pull/822

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, g GEOMETRYCOLLECTION);
-- @start

INSERT INTO t VALUES (1, ST_GeomFromText('GEOMETRYCOLLECTION EMPTY'));
-- @expect c t id=1 g={wkb=0x010700000000000000 srid=null}
