-- An old client has stored an emoji as two surrogates, which MariaDB accepts and UTF-8 does not allow.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/issues/313

-- @config event.converting.failure.handling.mode=warn
-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(9) CHARSET utf8mb3, b TEXT CHARSET utf8mb4, c CHAR(3) CHARSET ucs2);
INSERT INTO t VALUES (1, x'61EDA0BDEDB88062', x'61EDA0BD62', x'D83DDE00');
-- @start

INSERT INTO t VALUES (2, x'61EDA0BDEDB88062', x'61EDA0BD62', x'D83DDE00');
UPDATE t SET id = 3 WHERE id = 1;
-- @expect r t id=1 ...
-- @expect c t id=2 ...
-- @expect d t id=1 ...
-- @expect c t id=3 ...
