-- With bytea_output=escape, the first two characters of a value were cut off.
-- Report: https://github.com/eulerto/wal2json/pull/299

ALTER DATABASE $db SET bytea_output = escape;
CREATE TABLE t (id int PRIMARY KEY, v bytea);
-- @start
INSERT INTO t VALUES (1, '\x616200ff');
-- @expect c t id=1 v=0x616200ff
