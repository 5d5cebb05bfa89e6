-- A second blocking snapshot that was asked for during the first one never began, and the stream stood still.
-- Derived from: https://github.com/Popsink/debezium-connector-ibmi/issues/27

-- @config snapshot.mode=no_data
-- @config signal.data.collection=public.signals
CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text);
CREATE TABLE a (id int PRIMARY KEY);
CREATE TABLE b (id int PRIMARY KEY);
INSERT INTO a VALUES (1);
INSERT INTO b VALUES (1);
-- @start
INSERT INTO signals VALUES ('a', 'execute-snapshot', '{"type": "blocking", "data-collections": ["public.a"]}');
INSERT INTO signals VALUES ('b', 'execute-snapshot', '{"type": "blocking", "data-collections": ["public.b"]}');
-- @expect r a id=1
-- @expect r b id=1

INSERT INTO a VALUES (2);
-- @expect c a id=2
