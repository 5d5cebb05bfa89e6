-- A label has a character that information_schema can't show, since it uses utf8mb3.
-- Derived from: https://github.com/debezium/debezium/pull/7565

-- @since 9.7 the server shows an emoji in a label as a question mark
CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', '😀', 'why?'), s SET('a', 'b', '🎉!'));
-- @start

INSERT INTO t VALUES (1, 2, 5), (2, 3, 0);
-- @expect c t id=1 e='😀' s='a,🎉!'
-- @expect c t id=2 e='why?' s=''
