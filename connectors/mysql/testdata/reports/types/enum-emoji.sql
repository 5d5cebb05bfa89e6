-- A label has a character that information_schema can't show, since it uses utf8mb3.
-- Derived from: https://github.com/debezium/debezium/pull/7565

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', '😀'));
-- @start

INSERT INTO t VALUES (1, 2);
-- @expect c t id=1 e='😀'
