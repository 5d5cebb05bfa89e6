-- A row is larger than a packet of the protocol.
-- Report: https://github.com/krowinski/php-mysql-replication/pull/45

-- @global max_allowed_packet=67108864
CREATE TABLE t (id INT PRIMARY KEY, v INT, body LONGTEXT);
-- @start

INSERT INTO t VALUES (1, 2, REPEAT('a', 17000000));
-- @expect c t id=1 v=2 body='aaaa...
