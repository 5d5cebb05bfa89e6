-- Keys have bytes to which their character set gives no meaning.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/issues/334

-- @config event.converting.failure.handling.mode=warn
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE a (v INT, k VARCHAR(4) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY);
CREATE TABLE b (v INT, k VARCHAR(4) CHARACTER SET cp1250 COLLATE cp1250_bin PRIMARY KEY);
INSERT INTO a VALUES (1, x'61'), (2, x'62e9'), (3, x'63');
INSERT INTO b VALUES (1, x'61'), (2, x'6281'), (3, x'63');
-- @start
-- @expect 3 times r a v=$i ...
-- @expect 3 times r b v=$i ...
DELETE FROM a;
DELETE FROM b;
-- @expect anything
