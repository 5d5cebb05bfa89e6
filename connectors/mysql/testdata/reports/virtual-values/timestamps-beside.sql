-- An incremental snapshot computes virtual columns in the server's time zone. TIMESTAMP values must not change with it.
-- Derived from: https://github.com/github/gh-ost/issues/161

-- @config event.converting.failure.handling.mode=warn
-- @except 11.8 generated columns are not in row images
-- @global time_zone='-08:00'
-- @config signal.data.collection=shop.signals
-- @config incremental.snapshot.chunk.size=2
SET time_zone = DEFAULT, sql_mode = '';
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, h INT AS (HOUR(a)) VIRTUAL, a TIMESTAMP(6) NULL, b TIMESTAMP NOT NULL DEFAULT 0);
CREATE TABLE u (id INT PRIMARY KEY, a TIMESTAMP NULL);
-- @start

INSERT INTO t (id, a, b) VALUES (1, '2038-01-18 19:14:07.999999', '1969-12-31 16:00:01'), (2, 0, 0), (3, NULL, 0),
  (4, '2024-02-29 23:00:00.000001', '2024-02-29 23:00:00');
INSERT INTO u VALUES (1, '2024-02-29 23:00:00');
-- @expect c t id=1 h=19 ...
-- @expect c t id=2 ...
-- @expect c t id=3 h=null ...
-- @expect c t id=4 h=23 ...
-- @expect c u id=1 ...

INSERT INTO signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["shop.t", "shop.u"]}');
-- @expect r t id=1 h=19 ...
-- @expect r t id=2 ...
-- @expect r t id=3 h=null ...
-- @expect r t id=4 h=23 ...
-- @expect r u id=1 ...

-- The replica checks that these before images equal the rows of the snapshot.
DELETE FROM u;
UPDATE t SET id = id + 10;
-- @expect anything
