-- Two keys differ only in dates that are not valid. They must not become one.
-- Manual: NO_ZERO_IN_DATE

-- @config event.converting.failure.handling.mode=fail
SET sql_mode = '';
CREATE TABLE t (k DATE PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES ('2020-01-00', 1), ('2021-02-00', 2);
-- @refused shop.t.k
