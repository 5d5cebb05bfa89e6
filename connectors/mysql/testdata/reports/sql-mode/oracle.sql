-- In Oracle mode there are other type names, and DATE has a time.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4505

-- @only mariadb
-- @start

SET sql_mode = 'ORACLE';
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR2(5), b NUMBER(4, 1), c DATE, d RAW(2), e CLOB);
INSERT INTO t VALUES (1, 'a', 1.5, '2020-01-02 03:04:05', 'b', 'c');
-- @expect c t id=1 a='a' b=1.5 c=2020-01-02T03:04:05 d=0x62 e='c'
