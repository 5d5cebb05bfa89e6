-- With ANSI_QUOTES, names in DDL have double quotes.
-- Report: https://github.com/estuary/connectors/issues/982

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET sql_mode = 'ANSI_QUOTES';
ALTER TABLE "shop"."t" ADD "w" INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
-- @replay
