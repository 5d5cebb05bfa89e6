
-- ======== Types with the schema rows
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTRACT('[913.7018079871985]', '$[0]')), JSON_VALID(CONCAT(REPEAT('[', 32), REPEAT(']', 32)))
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM information_schema.collations WHERE collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')
-- ^ read the server: [null]

-- boolean: TINYINT(1), as a key or compact ["TINYINT(1)" "TINYINT(1)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int8: TINYINT, as a key or compact ["TINYINT" "TINYINT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int64: BIGINT, as a key or compact ["BIGINT" "BIGINT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- float32: FLOAT, as a key or compact ["FLOAT" "FLOAT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- bytes: LONGBLOB, as a key or compact ["VARBINARY" "LONGBLOB"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: DATETIME(6), as a key or compact ["DATETIME(6)" "DATETIME(6)"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- date: DATE, as a key or compact ["DATE" "DATE"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- time: TIME(6), as a key or compact ["TIME(6)" "TIME(6)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- decimal: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(10,2): DECIMAL(10,2), as a key or compact ["DECIMAL(10,2)" "DECIMAL(10,2)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(70,2): LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(2000,2): LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- json: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 MaxDepth:31 NoLoneSurrogates:true]
-- json: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 MaxDepth:31 NoLoneSurrogates:true]
-- xml: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- struct: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of xml: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of int64: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: LONGTEXT, as a key or compact ["VARCHAR" "VARCHAR(5)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: DATETIME(6), as a key or compact ["DATETIME(6)" "DATETIME(6)"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- time: TIME(6), as a key or compact ["TIME(6)" "TIME(6)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- enum: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- geometry: GEOMETRY, as a key or compact ["GEOMETRY" "GEOMETRY"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyPlainShapes:true]

-- ======== Types with the schema full
SELECT full_collation_name FROM information_schema.collation_character_set_applicability
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

-- boolean: TINYINT(1), as a key or compact ["TINYINT(1)" "TINYINT(1)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int8: TINYINT, as a key or compact ["TINYINT" "TINYINT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int64: BIGINT, as a key or compact ["BIGINT" "BIGINT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- float32: FLOAT, as a key or compact ["FLOAT" "FLOAT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- bytes: LONGBLOB, as a key or compact ["VARBINARY" "LONGBLOB"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: DATETIME(6), as a key or compact ["DATETIME(6)" "DATETIME(6)"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- date: DATE, as a key or compact ["DATE" "DATE"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- time: TIME(6), as a key or compact ["TIME(6)" "TIME(6)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- decimal: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(10,2): DECIMAL(10,2), as a key or compact ["DECIMAL(10,2)" "DECIMAL(10,2)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(70,2): LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(2000,2): LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- json: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 MaxDepth:31 NoLoneSurrogates:true]
-- json: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 MaxDepth:31 NoLoneSurrogates:true]
-- xml: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- struct: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of xml: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of int64: JSON, as a key or compact ["VARCHAR" "JSON"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: VARCHAR(5), as a key or compact ["VARCHAR" "VARCHAR(5)"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: DATETIME(6), as a key or compact ["DATETIME(6)" "DATETIME(6)"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- time: TIME(6), as a key or compact ["TIME(6)" "TIME(6)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyMicroseconds:true]
-- enum: LONGTEXT, as a key or compact ["VARCHAR" "LONGTEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- geometry: GEOMETRY, as a key or compact ["GEOMETRY" "GEOMETRY"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 OnlyPlainShapes:true]

-- ======== A mirror
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

-- ^ traits: [64,true,false,16,true,0]

-- ^ the server: ["originals",false,null]

-- ^ names: ["xmin",{"table":"xmin"}]

-- ^ names: ["DB_ROW_ID_",{"table":"DB_ROW_ID"}]

-- ^ names: ["pg_x",{"table":"pg_x"}]

-- ^ names: ["sqlite_x",{"table":"sqlite_x"}]

-- ^ names: ["_penstock_x",{"table":"t__penstock_x"}]

-- ^ names: ["a__",{"table":"a__"}]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES', COALESCE(c.column_default, 'NULL') <> 'NULL', c.extra LIKE '%auto_increment%', COALESCE(c.generation_expression, '') <> '', COALESCE(k.seq_in_index, 0), t.table_type = 'VIEW', COALESCE(e.transactions, 'NO') = 'YES', 0 FROM information_schema.columns c JOIN information_schema.tables t ON t.table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND t.table_name = ? LEFT JOIN information_schema.engines e ON e.engine = t.engine LEFT JOIN ( SELECT DISTINCT column_name, seq_in_index FROM information_schema.statistics WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND index_name = 'PRIMARY' ) k ON k.column_name = c.column_name WHERE c.table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND c.table_name = ? ORDER BY c.ordinal_position
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
-- ^ inspect: [false,{"Revision":0,"Data":null,"IsDamaged":false},null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql_mode = CONCAT(REPLACE(REPLACE(REPLACE(@@sql_mode, 'TRADITIONAL', 'STRICT_ALL_TABLES'), 'NO_ZERO_DATE', 'STRICT_ALL_TABLES'), 'NO_ZERO_IN_DATE', 'STRICT_ALL_TABLES'), ',ALLOW_INVALID_DATES')
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINARY(255) PRIMARY KEY, revision BIGINT NOT NULL, state LONGTEXT NOT NULL) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `mirror` (`id` BIGINT NOT NULL, `name` LONGTEXT, `at` DATETIME(6), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create for a load

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'yes' FROM information_schema.tables t JOIN information_schema.engines e ON e.engine = t.engine WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND e.transactions = 'YES' AND e.savepoints = 'YES' AND @@local_infile AND VERSION() NOT REGEXP 'TiDB|Vitess|OceanBase'
SAVEPOINT penstock_load
LOAD DATA LOCAL INFILE 'RANDOM' INTO TABLE `mirror` CHARACTER SET utf8mb4 FIELDS TERMINATED BY X'09' ESCAPED BY X'5C' LINES TERMINATED BY X'0A' (`id`, `name`, `at`)
SHOW COUNT(*) WARNINGS
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT table_name, '', '' FROM information_schema.tables WHERE table_name IN (?, ?, ?) AND table_schema = COALESCE(NULLIF(?, ''), DATABASE())
SELECT name, revision, state FROM `_penstock_tables` WHERE name IN (?)
-- ^ inspect a group: [2]

SELECT CONCAT_WS(' ', HEX(@@hostname), @@port, HEX(RIGHT(UUID(), 12)), UUID_SHORT() >> 24, HEX(IF(@@lower_case_table_names, LOWER(name), name))) FROM (SELECT CONVERT(COALESCE(NULLIF(X'7265636f72646564', X''), CAST(DATABASE() AS BINARY)) USING utf8mb4) AS name) chosen
SELECT CONCAT('aurora ', server_id) FROM information_schema.replica_host_status WHERE session_id = 'MASTER_SESSION_ID'
SHOW REPLICAS
SHOW SLAVE HOSTS
SHOW GLOBAL STATUS LIKE 'Slaves_connected'
-- ^ identify the database

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT non_unique AND index_name NOT IN ('PRIMARY', '_penstock_key') AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `name` = VALUES(`name`), `at` = VALUES(`at`)
INSERT INTO `mirror` (`id`, `name`) VALUES (?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `name` = VALUES(`name`)
DELETE FROM `mirror` WHERE `id` = ?
COMMIT
-- ^ upsert, patch and delete

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT `id` + 0 FROM `mirror` WHERE `id` >= 1100 ORDER BY `id` LIMIT 1
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?),  ... 7d1b190c
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?), (?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `name` = VALUES(`name`), `at` = VALUES(`at`)
COMMIT
-- ^ upsert a backlog

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
SELECT constraint_name FROM information_schema.referential_constraints WHERE constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? LIMIT 1
TRUNCATE `mirror`
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ truncate

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?)
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ spool

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?),  ... 1291726e
COMMIT
-- ^ upsert

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
-- ^ check the columns: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
SELECT CONCAT('the foreign key ', constraint_name, ' of table ', table_name) FROM information_schema.referential_constraints WHERE unique_constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND referenced_table_name = ? OR constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? ORDER BY 1
COMMIT
SELECT EXISTS (SELECT 1 FROM information_schema.key_column_usage WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND referenced_table_name IS NOT NULL) OR EXISTS (SELECT 1 FROM information_schema.triggers WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?)
-- ^ can it be compared: ["",null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
-- ^ can it be read in ranges: [1,null]

SELECT state FROM `_penstock_tables` WHERE name = ?
-- ^ audit: [null,null]

-- ^ compare exactly with postgresql

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
-- ^ compare exactly with mysql

SELECT `id`, `name`, `at` FROM `mirror`
-- ^ scan: [["1 2020-01-02T12:00:00Z","2 2020-01-02T12:00:00Z"],null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `mirror` DROP COLUMN `at`, CHANGE COLUMN `name` `title` LONGTEXT, ADD COLUMN `size` INT DEFAULT '7'
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ drop, rename and fill columns

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `mirror` CHANGE COLUMN `size` `size` BIGINT
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ change a type: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_86a698dc`
CREATE TABLE `_penstock_new_86a698dc` (`id` BIGINT NOT NULL, `title` LONGTEXT, `size` BIGINT, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage mirror

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_86a698dc` (`id`, `title`, `size`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SHOW GRANTS
SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), index_type, IF(non_unique, '', 'UNIQUE')), COALESCE(column_name, ''), COALESCE(CONCAT('(', sub_part, ')'), ''), IF(collation = 'D', ' DESC', '') FROM information_schema.statistics WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND index_name <> 'PRIMARY' AND INSTR(index_name, '_penstock_') <> 1 ORDER BY index_name, seq_in_index
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
CREATE INDEX `by_size` ON `_penstock_new_86a698dc` (`size`)
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_86a698dc`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `mirror` TO `_penstock_old_86a698dc`, `_penstock_new_86a698dc` TO `mirror`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_86a698dc`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_86a698dc`
CREATE TABLE `_penstock_new_86a698dc` (`id` BIGINT NOT NULL, `name` LONGTEXT, `at` DATETIME(6), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage mirror

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_86a698dc` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SHOW GRANTS
SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), ... ecd808ae
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
CREATE INDEX `by_size` ON `_penstock_new_86a698dc` (``)
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_86a698dc`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `mirror` TO `_penstock_old_86a698dc`, `_penstock_new_86a698dc` TO `mirror`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_86a698dc`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SELECT state FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_86a698dc`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `mirror` TO `renamed`
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ rename

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
ROLLBACK
-- ^ write into a dropped table: ["error: blocked false, pending false, needs load true, rejected false"]


-- ======== Long keys
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `long_keys` (`id` VARCHAR(768) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create long_keys

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `long_keys` (`id`) VALUES (?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
INSERT INTO `long_keys` (`id`) VALUES (?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`))
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `long_keys` DROP PRIMARY KEY, MODIFY `id` LONGTEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL, ADD _penstock_key BINARY(32) AS (UNHEX(SHA2(CONCAT(SHA2(`id`, 256)), 256))) STORED INVISIBLE, ADD UNIQUE KEY _penstock_key (_penstock_key), ADD KEY _penstock_prefixes (`id`(768))
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `long_keys` (`id`) VALUES (?) ON DUPLICATE KEY U ... deb1d714
COMMIT
-- ^ upsert a long key

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
-- ^ check the columns: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `wide_keys` (`k1` BIGINT NOT NULL, `k2` BIGINT NOT NULL, `k3` BIGINT NOT NULL, `k4` BIGINT NOT NULL, `k5` BIGINT NOT NULL, `k6` BIGINT NOT NULL, `k7` BIGINT NOT NULL, `k8` BIGINT NOT NULL, `k9` BIGINT NOT NULL, `k10` BIGINT NOT NULL, `k11` BIGINT NOT NULL, `k12` BIGINT NOT NULL, `k13` BIGINT NOT NULL, `k14` BIGINT NOT NULL, `k15` BIGINT NOT NULL, `k16` BIGINT NOT NULL, `k17` BIGINT NOT NULL, _penstock_key BINARY(32) AS (UNHEX(SHA2(CONCAT(SHA2(`k1`, 256), SHA2(`k2`, 256), SHA2(`k3`, 256), SHA2(`k4`, 256), SHA2(`k5`, 256), SHA2(`k6`, 256), SHA2(`k7`, 256), SHA2(`k8`, 256), SHA2(`k9`, 256), SHA2(`k10`, 256), SHA2(`k11`, 256), SHA2(`k12`, 256), SHA2(`k13`, 256), SHA2(`k14`, 256), SHA2(`k15`, 256), SHA2(`k16`, 256), SHA2(`k17`, 256)), 256))) STORED INVISIBLE, UNIQUE KEY _penstock_key (_penstock_key), KEY _penstock_prefixes (`k1`, `k2`, `k3`, `k4`, `k5`, `k6`, `k7`, `k8`, `k9`, `k10`, `k11`, `k12`, `k13`, `k14`, `k15`, `k16`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create wide_keys

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `wide_keys` (`k1`, `k2`, `k3`, `k4`, `k5`, `k6`, `k7`, `k8`, `k9`, `k10`, `k11`, `k12`, `k13`, `k14`, `k15`, `k16`, `k17`) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
COMMIT
-- ^ append


-- ======== The foreign keys of a user
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `referred` (`id` BIGINT NOT NULL, `name` LONGTEXT, `at` DATETIME(6), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create referred

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `referred` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
COMMIT
-- ^ can it be compared: ["it has foreign keys or triggers in the target",null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `referred` WHERE `id` = ?
ROLLBACK
-- ^ delete a parent: ["error: blocked false, pending true, needs load false, rejected true"]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_851c03ee`
CREATE TABLE `_penstock_new_851c03ee` (`id` BIGINT NOT NULL, `name` BIGINT, `size` BIGINT, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage referred

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_851c03ee` (`id`, `name`, `size`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SHOW GRANTS
SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `referred` DROP COLUMN `at`, CHANGE COLUMN `name` `name` BIGINT, ADD COLUMN `size` BIGINT
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
UPDATE `referred` SET `name` = NULL
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `referred` DROP COLUMN `at`, CHANGE COLUMN `name` `name` BIGINT, ADD COLUMN `size` BIGINT
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
START TRANSACTION
DELETE FROM `referred`
INSERT INTO `referred` (`id`, `name`, `size`) SELECT n.`id`, n.`name`, n.`size` FROM `_penstock_new_851c03ee` n
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_new_851c03ee`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
TRUNCATE `referred`
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ truncate: [null]


-- ======== Scopes
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `scoped` (`shard` VARCHAR(760) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL, `id` BIGINT NOT NULL, `at` DATETIME(6), PRIMARY KEY (`shard`, `id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create scoped

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `scoped` (`shard`, `id`, `at`) VALUES (?, ?, ?), (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_ab27f69b`
CREATE TABLE `_penstock_new_ab27f69b` (`shard` VARCHAR(760) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL, `id` BIGINT NOT NULL, `at` DATETIME(6), PRIMARY KEY (`shard`, `id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage scoped

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_ab27f69b` (`shard`, `id`, `at`) VALUES (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
DELETE FROM `scoped` WHERE `shard` IN (_utf8mb4 x'746578742032') AND CAST(CONVERT(`shard` USING utf8mb4) AS BINARY) IN (_utf8mb4 x'746578742032') AND (`id` >= 2 AND `id` < 6)
INSERT INTO `scoped` (`shard`, `id`, `at`) SELECT n.`shard`, n.`id`, n.`at` FROM `_penstock_new_ab27f69b` n
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
DROP TABLE `_penstock_new_ab27f69b`
-- ^ swap a scope

SELECT `shard`, `id`, `at` FROM `scoped` WHERE `shard` IN (_utf8mb4 x'746578742032') AND CAST(CONVERT(`shard` USING utf8mb4) AS BINARY) IN (_utf8mb4 x'746578742032') AND (`id` >= 2 AND `id` < 6) OR `shard` IS NULL
-- ^ scan a scope

SELECT `shard`, `id`, `at` FROM `scoped` WHERE (`at` >= '1970-01-01 00:00:00' AND `at` < '2020-01-02 12:00:00') OR `at` IS NULL
-- ^ scan a scope of times

SELECT `id` FROM `referred` WHERE (`id` >= 2 AND `id` < 6) OR `id` IS NULL
-- ^ scan a range of keys

SELECT `id` FROM `referred` WHERE (`id`) IN ((1))
-- ^ scan: [null,null]


-- ======== Soft deletes and erasure
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `soft` (`id` BIGINT NOT NULL, `_is_deleted` TINYINT(1), `_generation` BIGINT, `_synced_at` DATETIME(6), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create soft

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `soft` (`id`, `_is_deleted`, `_generation`, `_synced_at`) VALUES (?, ?, ?, ?), (?, ?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
UPDATE `soft` SET `_synced_at` = '2020-01-02 12:00:00' WHERE `_synced_at` IS NULL
UPDATE `soft` SET `_is_deleted` = TRUE, `_synced_at` = '2020-01-02 12:00:00' WHERE `_generation` <> 2 AND NOT `_is_deleted`
COMMIT
-- ^ sweep

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = revision WHERE name = ?
DELETE FROM `soft` WHERE `id` = ?
COMMIT
-- ^ erase


-- ======== A history
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `history` (`id` BIGINT, `_op` LONGTEXT, `_row_number` BIGINT NOT NULL, PRIMARY KEY (`_row_number`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create history

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `history` (`_row_number`, `id`, `_op`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `history` ADD COLUMN `size` BIGINT
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ repeat an alteration: [null]


-- ======== A table without a key, and its cutover
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `keyless` (`id` BIGINT, `_row_hash` CHAR(32) CHARACTER SET ascii, `_row_number` BIGINT NOT NULL, PRIMARY KEY (`_row_number`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create keyless

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `keyless` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT column_name FROM information_schema.statistics WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND seq_in_index = 1 AND column_name = ?
SET lock_wait_timeout = 1
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
CREATE INDEX _penstock_hash ON `keyless` (`_row_hash`)
COMMIT
-- ^ index the hashes

SELECT `_row_hash`, `_row_number` FROM `keyless` WHERE `_row_hash` IN (?)
-- ^ find: [{"text 1":[1]},null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_8b7c59df`
CREATE TABLE `_penstock_new_8b7c59df` (`id` BIGINT, `_row_hash` CHAR(32) CHARACTER SET ascii, `_row_number` BIGINT NOT NULL, PRIMARY KEY (`_row_number`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage keyless

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_8b7c59df` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SHOW GRANTS
SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), ... ecd808ae
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_8b7c59df`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `keyless` TO `_penstock_old_8b7c59df`, `_penstock_new_8b7c59df` TO `keyless`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_8b7c59df`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_key', 'sql_generate_invisible_primary_key', 'innodb_force_primary_key')
-- ^ validate: [0,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT column_name FROM information_schema.columns WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND column_name = ? AND extra LIKE '%auto_increment%'
COMMIT
-- ^ set the sequences

-- ^ add what is deferred: [0,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_cutover` (name VARCHAR(64) COLLATE utf8mb4_bin PRIMARY KEY, cut_over_at VARCHAR(40) NOT NULL) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
DELETE FROM `_penstock_cutover` WHERE name IN (?)
INSERT INTO `_penstock_cutover` (name, cut_over_at) VALUES (?, ?)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_8b7c59df`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_8b7c59df`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_ref_8b7c59df`
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_ ... 4ec1b455
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `keyless` DROP COLUMN `_row_hash`, DROP COLUMN `_row_number`
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ hand over

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, cut_over_at FROM `_penstock_cutover` WHERE name = ?
-- ^ find the cutover: ["DELETE FROM `_penstock_cutover` WHERE name = 'keyless'"]

SELECT '' FROM information_schema.tables WHERE table_name = '_penstock_tables' AND table_schema = DATABASE()
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
-- ^ list the tables: [[{"table":"history"},{"table":"long_keys"},{"table":"referred"},{"table":"renamed"},{"table":"scoped"},{"table":"soft"},{"table":"wide_keys"}],null]


-- ======== Adoption
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_72578cfa`
CREATE TABLE `_penstock_new_72578cfa` (`id` BIGINT NOT NULL, `name` LONGTEXT, `at` DATETIME(6), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
-- ^ stage adopted

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_72578cfa` (`id`, `name`, `at`) VALUES (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), ... ecd808ae
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_72578cfa`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `adopted` TO `_penstock_old_72578cfa`, `_penstock_new_72578cfa` TO `adopted`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_72578cfa`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT 'found' FROM `prepared` LIMIT 1
-- ^ survey: [{"Columns":["id","name","note"],"HasRows":false,"HasConstraints":false},null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM information_schema.statistics WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND non_unique = 0
SELECT column_name, collation_name FROM information_schema.columns WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND collation_name IS NOT NULL
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_3725d93a`
CREATE TABLE `_penstock_new_3725d93a` (`id` int(11) NOT NULL, `name` varchar(20) COLLATE utf8mb4_general_ci, `at` DATETIME(6), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
-- ^ stage prepared

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_3725d93a` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `prepared` ADD COLUMN `at` DATETIME(6)
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name FROM information_schema.columns WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? AND extra LIKE '%on update%'
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_3725d93a`
CREATE TABLE `_penstock_old_3725d93a` (`id` int(11) NOT NULL, `note` varchar(20) COLLATE utf8mb4_general_ci, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
START TRANSACTION
INSERT INTO `_penstock_old_3725d93a` (`id`, `note`) SELECT `id`, `note` FROM `prepared` WHERE `id` IS NOT NULL
DELETE FROM `prepared`
INSERT INTO `prepared` (`id`, `name`, `at`, `note`) SELECT n.`id`, n.`name`, n.`at`, t.`note` FROM `_penstock_new_3725d93a` n JOIN `_penstock_old_3725d93a` t ON n.`id` = t.`id`
INSERT INTO `prepared` (`id`, `name`, `at`) SELECT n.`id`, n.`name`, n.`at` FROM `_penstock_new_3725d93a` n LEFT JOIN `_penstock_old_3725d93a` t ON n.`id` = t.`id` WHERE t.`id` IS NULL
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_3725d93a`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_new_3725d93a`
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_d3a0d03f`
CREATE TABLE `_penstock_new_d3a0d03f` (`id` int(11), `_row_hash` CHAR(32) CHARACTER SET ascii, `_row_number` BIGINT NOT NULL, PRIMARY KEY (`_row_number`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
-- ^ stage prepared_keyless

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_d3a0d03f` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `prepared_keyless` ADD COLUMN `_row_hash` CHAR(32) CHARACTER SET ascii, ADD COLUMN `_row_number` BIGINT, ADD UNIQUE INDEX RANDOM (`_row_number`)
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
START TRANSACTION
DELETE FROM `prepared_keyless`
INSERT INTO `prepared_keyless` (`id`, `_row_hash`, `_row_number`) SELECT n.`id`, n.`_row_hash`, n.`_row_number` FROM `_penstock_new_d3a0d03f` n
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_new_d3a0d03f`
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
UPDATE `prepared` SET `name` = ? WHERE `id` = ?
COMMIT
-- ^ patch

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `prepared` ADD COLUMN `size` BIGINT, RENAME COLUMN `name` TO `title`
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ alter

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
-- ^ check the columns: [null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT `id`, `title`, `size` FROM `prepared`
-- ^ scan: [["1 ","2 "],null]


-- ======== Groups
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

-- ^ a group of the kind 3: [false,null,null]

-- ^ a group of the kind 6: [false,null,null]

-- ^ a group of the kind 4: [false,null,null]

-- ^ a group of the kind 1: [false,null,null]


-- ======== Whole transactions
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_1` (`id` BIGINT NOT NULL, `place` BIGINT, `size` BIGINT, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create whole_1

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_1` (`id`, `place`, `size`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_2` (`id` BIGINT NOT NULL, `place` BIGINT, `size` BIGINT, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create whole_2

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_2` (`id`, `place`, `size`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_3` (`id` BIGINT NOT NULL, `place` BIGINT, `size` BIGINT, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create whole_3

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_3` (`id`, `place`, `size`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_4` (`id` BIGINT NOT NULL, `place` BIGINT, `size` BIGINT, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create whole_4

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_4` (`id`, `place`, `size`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
DELETE FROM `whole_2`
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
SAVEPOINT _penstock_try
INSERT INTO `whole_1` (`id`, `place`) VALUES (?, ?), (?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `place` = VALUES(`place`)
ROLLBACK TO SAVEPOINT _penstock_try
RELEASE SAVEPOINT _penstock_try
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
DROP TEMPORARY TABLE IF EXISTS `_penstock_changes_0`
DROP TEMPORARY TABLE IF EXISTS `_penstock_saved_0`
CREATE TEMPORARY TABLE `_penstock_changes_0` AS SELECT `id`, `place` FROM `whole_1` LIMIT 0
INSERT INTO `_penstock_changes_0` (`id`, `place`) VALUES (?, ?), (?, ?)
CREATE TEMPORARY TABLE `_penstock_saved_0` AS SELECT n.`id`, n.`place`, t.`size`, t.`id` IS NULL AS _penstock_new FROM `_penstock_changes_0` n LEFT JOIN `whole_1` t ON t.`id` = n.`id`
DELETE FROM `whole_1` WHERE (`id`) IN ((?), (?))
INSERT INTO `whole_1` (`id`, `place`, `size`) SELECT `id`, `place`, `size` FROM `_penstock_saved_0` WHERE NOT _penstock_new
INSERT INTO `whole_1` (`id`, `place`, `size`) SELECT `id`, `place`, `size` FROM `_penstock_saved_0` WHERE _penstock_new
DROP TEMPORARY TABLE IF EXISTS `_penstock_changes_0`
DROP TEMPORARY TABLE IF EXISTS `_penstock_saved_0`
COMMIT
-- ^ exchange values and truncate

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SAVEPOINT _penstock_group
UPDATE `_penstock_tables` FORCE INDEX (PRIMARY) SET revision = revision + 1, state = CASE name WHEN ? THEN ? WHEN ? THEN ? WHEN ? THEN ? WHEN ? THEN ? END WHERE name = ? AND revision = ? OR name = ? AND revision = ? OR name = ? AND revision = ? OR name = ? AND revision = ?
INSERT INTO `whole_1` (`id`, `place`, `size`) VALUES (?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `place` = VALUES(`place`), `size` = VALUES(`size`)
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_2` (`id`, `place`, `size`) VALUES (?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `place` = VALUES(`place`), `size` = VALUES(`size`)
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_3` (`id`, `place`, `size`) VALUES (?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `place` = VALUES(`place`), `size` = VALUES(`size`)
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `whole_4` (`id`, `place`, `size`) VALUES (?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `place` = VALUES(`place`), `size` = VALUES(`size`)
-- ^ a group of the kind 1: [true,null,null]

COMMIT
-- ^ commit a group


-- ======== The full schema
SELECT full_collation_name FROM information_schema.collation_character_set_applicability
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, foreign_key_checks = 0, sql_mode = REPLACE(REPLACE(CONCAT(REPLACE(REPLACE(REPLACE(@@sql_mode, 'TRADITIONAL', 'STRICT_ALL_TABLES'), 'NO_ZERO_DATE', 'STRICT_ALL_TABLES'), 'NO_ZERO_IN_DATE', 'STRICT_ALL_TABLES'), ',ALLOW_INVALID_DATES'), 'NO_BACKSLASH_ESCAPES', 'STRICT_ALL_TABLES'), 'ERROR_FOR_DIVISION_BY_ZERO', 'STRICT_ALL_TABLES')
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
SELECT state FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
SELECT state FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `children` (`id` BIGINT, `_row_hash` CHAR(32) CHARACTER SET ascii, `_row_number` BIGINT NOT NULL, PRIMARY KEY (`_row_number`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create children

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name, collation_name FROM information_schema.columns WHERE collation_name IS NOT NULL AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `children` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?), (?, ?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information_schema.statistics WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT LOWER(constraint_type), '', constraint_name, 'true' FROM information_schema.table_constraints WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT DISTINCT 'partitioning', '', '', '' FROM information_schema.partitions WHERE partition_name IS NOT NULL AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT 'column collation', '', column_name, collation_name FROM information_schema.columns WHERE collation_name <> '' AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ furnish children: [0,0,true,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
SELECT state FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
SELECT state FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `parents` (`id` bigint NOT NULL, `size` bigint, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create parents

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name, collation_name FROM information_schema.c ... 98c41418
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `parents` (`id`, `size`) VALUES (?, ?), (?, ?)
COMMIT
-- ^ append

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT 'found' FROM `parents` WHERE `id` IS NULL LIMIT 1
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `id` bigint NOT NULL AUTO_INCREMENT, MODIFY `size` bigint NOT NULL DEFAULT 5, ADD (size), ADD CONSTRAINT `is_small` CHECK ((size < 100)), COMMENT 'a comment'
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT 'found' FROM `parents` WHERE `id` IS NULL LIMIT 1
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `id` bigint NOT NULL AUTO_INCREMENT, MODIFY `size` bigint NOT NULL
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `size` bigint NOT NULL DEFAULT 5, ADD (size), ADD CONSTRAINT `is_small` CHECK ((size < 100)), COMMENT 'a comment'
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `size` bigint NOT NULL DEFAULT 5, ADD (size)
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `size` bigint NOT NULL DEFAULT 5
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` ADD (size)
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` ADD CONSTRAINT `is_small` CHECK ((size < 100)), COMMENT 'a comment'
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT GET_LOCK('penstock.alter', 10) <=> 1
ALTER TABLE `children` ADD CONSTRAINT `has_parent` FOREIGN KEY (`id`) REFERENCES `parents` (`id`)
DO RELEASE_LOCK('penstock.alter')
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ furnish parents: [0,1,false,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name, collation_name FROM information_schema.c ... 98c41418
SELECT 'found' FROM information_schema.statistics WHERE NOT  ... a12c37c2
INSERT INTO `parents` (`id`, `size`) VALUES (?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `size` = VALUES(`size`)
ROLLBACK
-- ^ violate a check: ["error: blocked false, pending true, needs load false, rejected false"]

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` DROP CONSTRAINT `is_small`
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
-- ^ relax: [1,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_13aa2a74`
SELECT state FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
SELECT state FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `_penstock_new_13aa2a74` (`id` bigint NOT NULL, `size` bigint, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage parents

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name, collation_name FROM information_schema.c ... 98c41418
INSERT INTO `_penstock_new_13aa2a74` (`id`, `size`) VALUES (?, ?), (?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SELECT DISTINCT IF(? = '', '', constraint_schema), table_name FROM information_schema.referential_constraints WHERE unique_constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND referenced_table_name = ?
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
SELECT GET_LOCK('penstock.alter', 10) <=> 1
ALTER TABLE `children` DROP FOREIGN KEY `has_parent`
DO RELEASE_LOCK('penstock.alter')
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SHOW GRANTS
SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ?
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), ... ecd808ae
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_13aa2a74`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `parents` TO `_penstock_old_13aa2a74`, `_penstock_new_13aa2a74` TO `parents`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_13aa2a74`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT 'found' FROM `parents` WHERE `id` IS NULL LIMIT 1
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `id` bigint NOT NULL AUTO_INCRE ... 64806784
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT 'found' FROM `parents` WHERE `id` IS NULL LIMIT 1
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `id` bigint NOT NULL AUTO_INCREMENT, MODIFY `size` bigint NOT NULL
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `size` bigint NOT NULL DEFAULT  ... b25e9cbe
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `size` bigint NOT NULL DEFAULT 5, ADD (size)
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` MODIFY `size` bigint NOT NULL DEFAULT 5
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` ADD (size)
ROLLBACK
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` ADD CONSTRAINT `is_small` CHECK ((size < 100)), COMMENT 'a comment'
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT GET_LOCK('penstock.alter', 10) <=> 1
ALTER TABLE `children` ADD CONSTRAINT `has_parent` FOREIGN KEY (`id`) REFERENCES `parents` (`id`)
DO RELEASE_LOCK('penstock.alter')
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ furnish parents: [0,1,false,null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT column_name, collation_name FROM information_schema.c ... 98c41418
SELECT `id`, `size` FROM `parents`
-- ^ scan: [["1 1","2 2"],null]

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SELECT DISTINCT IF(? = '', '', constraint_schema), table_nam ... f2180356
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SELECT DISTINCT IF(? = '', '', constraint_schema), table_nam ... f2180356
SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` DROP CONSTRAINT `is_small`
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` DROP COLUMN `size`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ drop a column

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
COMMIT
-- ^ objects/compare: [{},null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
COMMIT
SELECT CONCAT(user, '@', host) FROM mysql.user
SELECT 'found' FROM DUAL WHERE @@event_scheduler <> 'ON' LIMIT 1
-- ^ objects/plan: [{},null]

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `adopted` RENAME TO `_penstock_dropped_adopted`
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
ANALYZE TABLE `children`
COMMIT
-- ^ tidy: [null,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT column_name FROM information_schema.columns WHERE tab ... e6b67790
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `parents` AUTO_INCREMENT = 50
COMMIT
-- ^ set the sequences

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
-- ^ release

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON DUPLICATE KEY UPDATE state = VALUES(state)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT DISTINCT 'index', '', index_name, '' FROM information ... e8f76cdd
SELECT LOWER(constraint_type), '', constraint_name, 'true' F ... 5b2d05d7
SELECT DISTINCT 'partitioning', '', '', '' FROM information_ ... 1d679ef6
SELECT 'column collation', '', column_name, collation_name F ... 4ebe40ba
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT 'found' FROM `children` c WHERE c.`id` IS NOT NULL AND NOT EXISTS (SELECT 1 FROM `parents` p WHERE p.`id` = c.`id`) LIMIT 1
COMMIT
SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_ ... 4ec1b455
-- ^ validate: [0,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT column_name FROM information_schema.columns WHERE tab ... e6b67790
COMMIT
-- ^ set the sequences

SELECT name, state FROM `_penstock_tables` WHERE name IN (?)
-- ^ add what is deferred: [0,null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
CREATE TABLE IF NOT EXISTS `_penstock_cutover` (name VARCHAR ... bc68d105
DELETE FROM `_penstock_cutover` WHERE name IN (?)
INSERT INTO `_penstock_cutover` (name, cut_over_at) VALUES (?, ?)
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_eb19a238`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_eb19a238`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_ref_eb19a238`
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_ ... 4ec1b455
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
SELECT GET_LOCK('penstock.alter', 10) <=> 1
ALTER TABLE `children` DROP COLUMN `_row_hash`, DROP COLUMN `_row_number`
DO RELEASE_LOCK('penstock.alter')
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ hand over

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, cut_over_at FROM `_penstock_cutover` WHERE name = ?
-- ^ find the cutover: ["DELETE FROM `_penstock_cutover` WHERE name = 'children'"]


-- ======== The way back
SELECT full_collation_name FROM information_schema.collation_character_set_applicability
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
-- ^ read the server: [null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SHOW GRANTS
SELECT CONCAT('its trigger ', trigger_name, ' would fire a second time, and the server can''t turn it off. ', 'Drop it when the application has stopped, and create it by hand in the database that the application moves to') FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ? UNION ALL SELECT 'its engine has no transactions. Alter it to ENGINE=InnoDB' FROM information_schema.tables JOIN information_schema.engines USING (engine) WHERE table_schema = ? AND table_name = ? AND transactions = 'NO' UNION ALL SELECT CONCAT('the event ', event_name, ' would go on writing beside the pipeline. Disable it') FROM information_schema.events WHERE event_schema = ? AND status = 'ENABLED' AND @@event_scheduler = 'ON' UNION ALL SELECT 'the server is read-only. Stop the application in another way' FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF')
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
COMMIT
-- ^ check: [null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, cut_over_at FROM `_penstock_cutover` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
-- ^ attach

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
UPDATE `old` SET `size` = '7', `at` = `at`
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ fill an old column

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_d6628230`
CREATE TABLE `_penstock_new_d6628230` (`id` bigint(20) NOT NULL, `size` bigint(20), PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ stage old

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name, collation_name FROM information_schema.c ... 98c41418
INSERT INTO `_penstock_new_d6628230` (`id`, `size`) VALUES (?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name FROM information_schema.columns WHERE tab ... 4091d16d
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_d6628230`
CREATE TABLE `_penstock_old_d6628230` (`id` bigint(20) NOT NULL, `note` varchar(20) COLLATE utf8mb4_general_ci, `at` timestamp NULL, PRIMARY KEY (`id`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ prepare the swap

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT revision FROM `_penstock_tables` WHERE name = ?
SET @_penstock_innodb_strict_mode = @@SESSION.innodb_strict_mode
SET SESSION innodb_strict_mode = 0
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT column_name FROM information_schema.columns WHERE tab ... 4091d16d
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SET @_penstock_foreign_key_checks = @@SESSION.foreign_key_checks
SET SESSION foreign_key_checks = 0
INSERT INTO `_penstock_old_d6628230` (`id`, `note`, `at`) SELECT `id`, `note`, `at` FROM `old` WHERE `id` IS NOT NULL
DELETE FROM `old`
INSERT INTO `old` (`id`, `size`, `note`, `at`) SELECT n.`id`, n.`size`, t.`note`, t.`at` FROM `_penstock_new_d6628230` n JOIN `_penstock_old_d6628230` t ON n.`id` = t.`id`
INSERT INTO `old` (`id`, `size`) SELECT n.`id`, n.`size` FROM `_penstock_new_d6628230` n LEFT JOIN `_penstock_old_d6628230` t ON n.`id` = t.`id` WHERE t.`id` IS NULL
SET SESSION foreign_key_checks = @_penstock_foreign_key_checks
SET SESSION innodb_strict_mode = @_penstock_innodb_strict_mode
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap in a shared transaction

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, for ... eda59892
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_d6628230`, `_penstock_old_d6628230`
COMMIT
-- ^ clean up


-- ======== A copy that replaces a table
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_ ... 4ec1b455
-- ^ read the server: [null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
-- ^ match the columns: [{"Kinds":{"name":"text"},"RefusesNull":true},null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT CONCAT(IF(non_unique, 'the index ', 'the unique index '), index_name), '' FROM information_schema.statistics WHERE index_name <> 'PRIMARY' AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT CONCAT('the constraint ', constraint_name), '' FROM information_schema.table_constraints WHERE constraint_type IN ('CHECK', 'FOREIGN KEY') AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT CONCAT('the trigger ', trigger_name), '' FROM information_schema.triggers WHERE event_object_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND event_object_table = ?
SELECT CONCAT('the collation of column ', column_name), collation_name FROM information_schema.columns WHERE collation_name IS NOT NULL AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT CONCAT('the comment of column ', column_name), '' FROM information_schema.columns WHERE column_comment <> '' AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT CONCAT('the ON UPDATE of column ', column_name), '' FROM information_schema.columns WHERE extra LIKE '%on update%' AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT 'its options', CONCAT_WS(' ', engine, NULLIF(create_options, ''), IF(table_comment = '', NULL, 'with a comment')) FROM information_schema.tables WHERE engine IS NOT NULL AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
-- ^ list the parts

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_ad133987`
CREATE TABLE `_penstock_new_ad133987` (`id` BIGINT, `name` LONGTEXT) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
-- ^ stage replaced

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_ad133987` (`id`, `name`) VALUES (?, ?), (?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT(`id`), CONCAT(`name`) FROM `_penstock_new_ad133987`
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `_penstock_new_ad133987` MODIFY `id` int(11), MODIFY `name` varchar(20) COLLATE utf8mb4_general_ci
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT 'found' FROM `_penstock_new_ad133987` WHERE `id` IS NULL LIMIT 1
SELECT 'found' FROM `_penstock_new_ad133987` WHERE `name` IS NULL LIMIT 1
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
ALTER TABLE `_penstock_new_ad133987` MODIFY `id` int(11) NOT NULL, MODIFY `name` varchar(20) COLLATE utf8mb4_general_ci NOT NULL, ADD PRIMARY KEY (`id`)
COMMIT
-- ^ keep the constraints

SELECT state FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SELECT CONCAT('the foreign key ', constraint_name, ' of tabl ... b260191d
SELECT index_name, IF(index_type IN ('FULLTEXT', 'SPATIAL'), ... ecd808ae
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_ad133987`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
RENAME TABLE `replaced` TO `_penstock_old_ad133987`, `_penstock_new_ad133987` TO `replaced`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE `_penstock_old_ad133987`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ swap

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_ad133987`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_ad133987`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_ref_ad133987`
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_ ... 4ec1b455
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ end the copy


-- ======== A copy with --upsert
SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTR ... caf6a05a
SELECT COALESCE(MAX(collation_name), 'utf8mb4_bin') FROM inf ... 39a96bf6
SHOW VARIABLES WHERE variable_name IN ('sql_require_primary_ ... 4ec1b455
-- ^ read the server: [null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT '', table_name FROM information_schema.tables WHERE table_schema = DATABASE()
-- ^ match a missing table: [{"Kinds":{},"RefusesNull":false},"error: blocked true, pending false, needs load false, rejected false"]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT check_clause FROM information_schema.check_constraints WHERE constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
-- ^ match the columns: [{"Kinds":{"at":"time","id":"number","name":"text"},"RefusesNull":false},null]

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT check_clause FROM information_schema.check_constraint ... 7fed3894
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT column_name, collation_name FROM information_schema.c ... 7da9e833
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name VARBINAR ... 680f4dc0
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_24ba6536`
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
CREATE TABLE `_penstock_new_24ba6536` (`id` int(11) NOT NULL, `name` varchar(20) COLLATE utf8mb4_general_ci, `at` timestamp NULL, _penstock_row BIGINT AUTO_INCREMENT PRIMARY KEY) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4
COMMIT
-- ^ create the staging table

SELECT 'found' FROM `_penstock_tables` WHERE name = ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT @@max_allowed_packet - 1024
INSERT INTO `_penstock_new_24ba6536` (`id`, `name`, `at`) VALUES (?, ?, ?), (?, ?, ?)
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.column_name, c.column_type, c.is_nullable = 'YES',  ... 12fd2ad2
SELECT check_clause FROM information_schema.check_constraint ... 7fed3894
SELECT index_name, COALESCE(column_name, '') FROM informatio ... aa06ca87
SELECT IF(DATABASE() <=> referenced_table_schema, '', referenced_table_schema), referenced_table_name FROM information_schema.key_column_usage WHERE referenced_table_name IS NOT NULL AND table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
SELECT @@session.time_zone, TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), NOW())
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SET lock_wait_timeout = 60, innodb_lock_wait_timeout = 60
SET time_zone = ?
SELECT 'found' FROM `_penstock_new_24ba6536` AS n LIMIT 1
SELECT revision, state FROM `_penstock_tables` WHERE name = ? LOCK IN SHARE MODE
SELECT 'found' FROM `_penstock_new_24ba6536` AS n WHERE n.`id` IS NULL LIMIT 1
SELECT CONCAT(n.`id`) FROM `_penstock_new_24ba6536` AS n GROUP BY n.`id` HAVING count(*) > 1 LIMIT 1
UPDATE `upserted` AS t JOIN `_penstock_new_24ba6536` AS n ON t.`id` = n.`id` SET t.`name` = n.`name`, t.`at` = n.`at`
SELECT count(*) FROM `_penstock_new_24ba6536` AS n
INSERT INTO `upserted` (`id`, `name`, `at`) SELECT n.`id`, n.`name`, n.`at` FROM `_penstock_new_24ba6536` AS n WHERE NOT EXISTS (SELECT 1 FROM `upserted` AS t WHERE t.`id` = n.`id`) ORDER BY n.`id`
SET time_zone = '+00:00'
COMMIT
-- ^ add the rows: [{"added":[{"table":"upserted","inserted":1,"updated":1}]},null]

SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_new_24ba6536`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_old_24ba6536`
SELECT constraint_name FROM information_schema.referential_c ... 652abd76
DROP TABLE IF EXISTS `_penstock_ref_24ba6536`
COMMIT
SET wait_timeout = 30
START TRANSACTION
SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, sql ... 3012c4ad
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ end the copy

