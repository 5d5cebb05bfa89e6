-- The log has addresses as bytes. Events have the server's text.
-- Report: https://github.com/PeerDB-io/peerdb/pull/4505

-- @only mariadb
-- @start

CREATE TABLE t (id INT PRIMARY KEY, a INET4, b INET6, c INET6, d INET6);
INSERT INTO t VALUES (1, '10.0.0.0', '2001:db8::', '::ffff:1.2.3.4', '::1.2.3.4');
-- @expect c t id=1 a='10.0.0.0' b='2001:db8::' c='::ffff:1.2.3.4' d='::1.2.3.4'
