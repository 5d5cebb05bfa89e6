-- The labels of an ENUM change their order while the connector is stopped. The server cuts spaces from their ends.
-- Derived from: https://github.com/PeerDB-io/peerdb/issues/3950

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', 'b'));
-- @start

-- @stop
INSERT INTO t VALUES (1, 'a');
ALTER TABLE t MODIFY e ENUM('c  ', 'b', 'a');
INSERT INTO t VALUES (2, 'c');
-- @start
-- @expect c t id=1 e='a'
-- @expect c t id=2 e='c'
