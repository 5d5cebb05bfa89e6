-- Chunks end at keys of unusual types.
-- Derived from: https://github.com/vitessio/vitess/issues/9546

-- @config event.converting.failure.handling.mode=warn
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, a YEAR, b BIT(64), c TIME(3), d FLOAT(7,2), e TIMESTAMP(2), PRIMARY KEY (a, b, c, d, e));
INSERT INTO t VALUES (1,0,1,'-1:00:00.5',0.1,0), (2,0,1,'-1:00:00.5',0.1,'2020-01-01'), (3,0,1,'-1:00:00.5',0.7,0), (4,0,1,'800:00',0.1,0), (5,0,~0,0,0,0), (6,0,~0,1,0,0), (7,2000,0,0,0,0);
-- @start

-- @expect 7 times r t id=$i ...
