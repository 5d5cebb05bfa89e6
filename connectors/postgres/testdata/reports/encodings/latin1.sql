-- Only databases with the encoding UTF-8 could be captured.
-- Report: https://github.com/debezium/debezium.github.io/pull/143

-- @database ENCODING 'LATIN1' LOCALE 'C'
CREATE TABLE t (id int PRIMARY KEY, "größe" text);
-- @start
INSERT INTO t VALUES (1, 'café');
-- @expect c t id=1 größe='café'
