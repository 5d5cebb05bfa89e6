-- The server's own CREATE TABLE has labels outside utf8mb3.
-- Derived from: https://github.com/vitessio/vitess/issues/15750

-- @since 9.7 the server shows an emoji in a label as a question mark
CREATE TABLE a (id INT PRIMARY KEY, e ENUM('a😀', 'b'));
-- @start

CREATE TABLE t (PRIMARY KEY (id)) SELECT * FROM a;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='a😀'
