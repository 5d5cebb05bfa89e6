-- A unique key on a TEXT column adds a hidden hash column to row images.
-- Report: https://github.com/estuary/connectors/issues/1344

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v TEXT, UNIQUE (v));
-- @start

INSERT INTO t VALUES (1, 'a');
UPDATE t SET v = 'b';
-- @expect c t id=1 v='a'
-- @expect u t id=1 v='b'
