-- Literals pass through the connection's character set.
-- Manual: character_set_connection

-- @start

SET character_set_connection = latin1, sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, e ENUM('ła', 'b'));
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='?a'
