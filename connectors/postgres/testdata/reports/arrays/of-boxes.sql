-- An array of boxes failed the stream. Its elements are separated by semicolons.
-- Report: https://github.com/PeerDB-io/peerdb/pull/3040

-- @config include.unknown.datatypes=true
-- @config binary.handling.mode=hex
CREATE TABLE t (id int PRIMARY KEY, v box[]);
-- @start
INSERT INTO t VALUES (1, '{(1,1),(0,0);(2,2),(0,0)}');
-- @expect c t id=1 v=['28312c31292c28302c3029','28322c32292c28302c3029']
