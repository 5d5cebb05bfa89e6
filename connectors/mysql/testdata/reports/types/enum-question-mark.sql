-- Labels have real question marks, in NOT NULL columns.
-- Manual: ENUM

-- @since 9.7 the server shows an emoji in a label as a question mark
CREATE TABLE t (id INT PRIMARY KEY, e ENUM('2', 'why?', '😀x') NOT NULL, s SET('a?', '😀', '1') NOT NULL);
-- @start

INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 e='why?' s='a?,😀'
