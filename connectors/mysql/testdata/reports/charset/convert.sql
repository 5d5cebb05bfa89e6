-- CONVERT TO changes existing columns and widens TEXT. DEFAULT CHARSET changes only later columns.
-- Derived from: https://github.com/debezium/debezium/pull/97

CREATE TABLE t (id INT PRIMARY KEY, v TEXT) CHARSET latin1;
-- @start

INSERT INTO t VALUES (1, 'é');
ALTER TABLE t CONVERT TO CHARACTER SET utf8mb4;
ALTER TABLE t DEFAULT CHARSET cp1251;
ALTER TABLE t ADD w TEXT;
INSERT INTO t VALUES (2, 'é', 'ж');
-- @expect c t id=1 v='é'
-- @expect c t id=2 v='é' w='ж'
-- @replay
