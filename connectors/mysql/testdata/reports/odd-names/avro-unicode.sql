-- Two columns differ only in characters that Avro forbids.
-- Report: https://github.com/debezium/debezium-connector-ibmi/pull/49

-- @config field.name.adjustment.mode=avro_unicode
CREATE TABLE t (`a$1` INT PRIMARY KEY, `a#1` INT);
-- @start
INSERT INTO t VALUES (1, 2);
-- @expect c t a_u00241=1 a_u00231=2
