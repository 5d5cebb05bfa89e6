-- A column, its index and its foreign key are dropped at once. The connector is behind.
-- Report: https://github.com/debezium/debezium/pull/214

CREATE TABLE t (id INT PRIMARY KEY, p INT, v INT, CONSTRAINT fk FOREIGN KEY (p) REFERENCES t (id));
-- @start
-- @stop
ALTER TABLE t DROP COLUMN p, DROP INDEX fk, DROP FOREIGN KEY fk;
INSERT INTO t VALUES (1, 2);
ALTER TABLE t ADD later INT;
-- @start
-- @expect c t id=1 v=2
