-- Server ids and sequence numbers do not fit into signed integers.
-- Derived from: https://github.com/vitessio/vitess/issues/2280

-- @config database.server.id=4294967294
-- @global server_id=4294967295
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @mariadb SET gtid_domain_id = 4294967295, gtid_seq_no = 9223372036854775900
INSERT INTO t VALUES (1, 1);
-- @restart
INSERT INTO t VALUES (2, 2);
-- @expect 2 times c t id=$i v=$i
