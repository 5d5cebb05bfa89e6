
-- ======== Types with the schema rows
-- ^ read the server: [null]

-- boolean: INTEGER, as a key or compact ["INTEGER" "INTEGER"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int8: INTEGER, as a key or compact ["INTEGER" "INTEGER"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int64: INTEGER, as a key or compact ["INTEGER" "INTEGER"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- float32: REAL, as a key or compact ["REAL" "REAL"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- bytes: BLOB, as a key or compact ["BLOB" "BLOB"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: TIMESTAMP, as a key or compact ["TIMESTAMP" "TIMESTAMP"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- date: DATE, as a key or compact ["DATE" "DATE"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- time: TIME, as a key or compact ["TIME" "TIME"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal: TEXT, as a key or compact ["TEXT" "TEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(10,2): NUMERIC, as a key or compact ["NUMERIC" "NUMERIC"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(70,2): TEXT, as a key or compact ["TEXT" "TEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(2000,2): TEXT, as a key or compact ["TEXT" "TEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- json: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- json: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- xml: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- struct: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of xml: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of int64: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: TEXT, as a key or compact ["TEXT" "VARCHAR(5)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: TIMESTAMP, as a key or compact ["TIMESTAMP" "TIMESTAMP"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- time: TIME, as a key or compact ["TIME" "TIME"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- enum: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- geometry: BLOB, as a key or compact ["BLOB" "BLOB"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 NoReferenceSystems:true]

-- ======== Types with the schema full
-- ^ read the server: [null]

-- boolean: INTEGER, as a key or compact ["INTEGER" "INTEGER"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int8: INTEGER, as a key or compact ["INTEGER" "INTEGER"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- int64: INTEGER, as a key or compact ["INTEGER" "INTEGER"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- float32: REAL, as a key or compact ["REAL" "REAL"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- bytes: BLOB, as a key or compact ["BLOB" "BLOB"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: TIMESTAMP, as a key or compact ["TIMESTAMP" "TIMESTAMP"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- date: DATE, as a key or compact ["DATE" "DATE"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- time: TIME, as a key or compact ["TIME" "TIME"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal: TEXT, as a key or compact ["TEXT" "TEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(10,2): NUMERIC, as a key or compact ["NUMERIC" "NUMERIC"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(70,2): TEXT, as a key or compact ["TEXT" "TEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- decimal(2000,2): TEXT, as a key or compact ["TEXT" "TEXT"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- json: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- json: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- xml: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- struct: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of xml: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- array of int64: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- string: TEXT, as a key or compact ["TEXT" "VARCHAR(5)"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- instant: TIMESTAMP, as a key or compact ["TIMESTAMP" "TIMESTAMP"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- time: TIME, as a key or compact ["TIME" "TIME"], originals true, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- enum: TEXT, as a key or compact ["TEXT" "TEXT"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999]
-- geometry: BLOB, as a key or compact ["BLOB" "BLOB"], originals false, limits [OnlyFiniteNumbers:true MaxYear:9999 NoReferenceSystems:true]

-- ======== A mirror
-- ^ read the server: [null]

-- ^ traits: [0,true,true,0,true,0]

-- ^ the server: ["",true,"error: blocked false, pending false, needs load false, rejected false"]

-- ^ names: ["xmin",{"table":"xmin"}]

-- ^ names: ["DB_ROW_ID",{"table":"DB_ROW_ID"}]

-- ^ names: ["pg_x",{"table":"pg_x"}]

-- ^ names: ["sqlite_x",{"table":"t_sqlite_x"}]

-- ^ names: ["_penstock_x",{"table":"t__penstock_x"}]

-- ^ names: ["a😀 ",{"table":"a😀 "}]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT NULL, c.pk = 1 AND upper(c.type) = 'INTEGER' AND max(c.pk) OVER () = 1, c.hidden > 1, c.pk, EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'view' AND name = ?1 COLLATE NOCASE), 1, 0 FROM pragma_table_xinfo(?1) c WHERE c.hidden <> 1 ORDER BY c.cid
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
-- ^ inspect: [false,{"Revision":0,"Data":null,"IsDamaged":false},null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COLLATE NOCASE PRIMARY KEY, revision INTEGER NOT NULL, state TEXT NOT NULL)
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `mirror` (`id` INTEGER NOT NULL, `name` TEXT, `at` TIMESTAMP, PRIMARY KEY (`id`))
COMMIT
-- ^ create for a load

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`, `at` = excluded.`at`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
-- ^ inspect a group: [2]

-- ^ identify the database

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?) O ... 83b171fb
INSERT INTO `mirror` (`id`, `name`) VALUES (?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`
DELETE FROM `mirror` WHERE `id` = ?
COMMIT
-- ^ upsert, patch and delete

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?) O ... 83b171fb
COMMIT
-- ^ upsert a backlog

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DELETE FROM `mirror`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ truncate

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `mirror` (`id`, `name`, `at`) VALUES (?, ?, ?) O ... 83b171fb
COMMIT
-- ^ upsert

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
-- ^ check the columns: [null]

BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
COMMIT
SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND (type = 'trigger' OR sql LIKE '%CONFLICT%REPLACE%')) OR EXISTS (SELECT 1 FROM sqlite_schema s, pragma_foreign_key_list(s.name) k WHERE s.type = 'table' AND (s.name = ?1 COLLATE NOCASE OR k."table" = ?1 COLLATE NOCASE))
-- ^ can it be compared: ["",null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
-- ^ can it be read in ranges: [1,null]

SELECT state FROM `_penstock_tables` WHERE name = ?
-- ^ audit: [null,null]

-- ^ compare exactly with postgresql

-- ^ compare exactly with mysql

SELECT +`id`, +`name`, +`at` FROM `mirror`
-- ^ scan: [["1 2020-01-02T12:00:00Z","2 2020-01-02T12:00:00Z"],null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
ALTER TABLE `mirror` DROP COLUMN `at`
ALTER TABLE `mirror` RENAME COLUMN `name` TO `_penstock_name`
ALTER TABLE `mirror` RENAME COLUMN `_penstock_name` TO `title`
ALTER TABLE `mirror` ADD COLUMN `size` INTEGER DEFAULT '7'
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ drop, rename and fill columns

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ change a type: [null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_86a698dc`
CREATE TABLE `_penstock_new_86a698dc` (`id` INTEGER NOT NULL, `title` TEXT, `size` INTEGER, PRIMARY KEY (`id`))
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage mirror

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_86a698dc` (`id`, `title`, `size`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `title` = excluded.`title`, `size` = excluded.`size`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL AND instr(name, '_penstock_') <> 1
DROP TABLE `mirror`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_86a698dc` RENAME TO `mirror`
PRAGMA legacy_alter_table = OFF
CREATE INDEX by_size ON mirror (size)
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_86a698dc`
CREATE TABLE `_penstock_new_86a698dc` (`id` INTEGER NOT NULL, `name` TEXT, `at` TIMESTAMP, PRIMARY KEY (`id`))
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage mirror

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_86a698dc` (`id`, `name`, `at`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`, `at` = excluded.`at`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
ALTER TABLE `mirror` RENAME COLUMN `title` TO `_penstock_name`
ALTER TABLE `mirror` RENAME COLUMN `_penstock_name` TO `name`
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NO ... d8847116
DROP TABLE `mirror`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_86a698dc` RENAME TO `mirror`
PRAGMA legacy_alter_table = OFF
CREATE INDEX by_size ON mirror (size)
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
SELECT revision FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
SELECT state FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DROP TABLE IF EXISTS `_penstock_new_86a698dc`
ALTER TABLE `mirror` RENAME TO `renamed`
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ rename

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
ROLLBACK
-- ^ write into a dropped table: ["error: blocked false, pending false, needs load true, rejected false"]


-- ======== Long keys
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `long_keys` (`id` TEXT NOT NULL, PRIMARY KEY (`id`))
COMMIT
-- ^ create long_keys

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `long_keys` (`id`) VALUES (?)
COMMIT
-- ^ append

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
INSERT INTO `long_keys` (`id`) VALUES (?) ON CONFLICT (`id`) DO NOTHING
COMMIT
-- ^ upsert a long key

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
-- ^ check the columns: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `wide_keys` (`k1` INTEGER NOT NULL, `k2` INTEGER NOT NULL, `k3` INTEGER NOT NULL, `k4` INTEGER NOT NULL, `k5` INTEGER NOT NULL, `k6` INTEGER NOT NULL, `k7` INTEGER NOT NULL, `k8` INTEGER NOT NULL, `k9` INTEGER NOT NULL, `k10` INTEGER NOT NULL, `k11` INTEGER NOT NULL, `k12` INTEGER NOT NULL, `k13` INTEGER NOT NULL, `k14` INTEGER NOT NULL, `k15` INTEGER NOT NULL, `k16` INTEGER NOT NULL, `k17` INTEGER NOT NULL, PRIMARY KEY (`k1`, `k2`, `k3`, `k4`, `k5`, `k6`, `k7`, `k8`, `k9`, `k10`, `k11`, `k12`, `k13`, `k14`, `k15`, `k16`, `k17`))
COMMIT
-- ^ create wide_keys

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `wide_keys` (`k1`, `k2`, `k3`, `k4`, `k5`, `k6`, `k7`, `k8`, `k9`, `k10`, `k11`, `k12`, `k13`, `k14`, `k15`, `k16`, `k17`) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
COMMIT
-- ^ append


-- ======== The foreign keys of a user
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `referred` (`id` INTEGER NOT NULL, `name` TEXT, `at` TIMESTAMP, PRIMARY KEY (`id`))
COMMIT
-- ^ create referred

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `referred` (`id`, `name`, `at`) VALUES (?, ?, ?)
COMMIT
-- ^ append

BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
COMMIT
SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE tbl_name =  ... 0e3e9be5
-- ^ can it be compared: ["it has foreign keys or triggers in the target",null]

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `referred` WHERE `id` = ?
COMMIT
-- ^ delete a parent: [null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_851c03ee`
CREATE TABLE `_penstock_new_851c03ee` (`id` INTEGER NOT NULL, `name` INTEGER, `size` INTEGER, PRIMARY KEY (`id`))
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage referred

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_851c03ee` (`id`, `name`, `size`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`, `size` = excluded.`size`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NO ... d8847116
DROP TABLE `referred`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_851c03ee` RENAME TO `referred`
PRAGMA legacy_alter_table = OFF
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DELETE FROM `referred`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ truncate: [null]


-- ======== Scopes
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `scoped` (`shard` TEXT NOT NULL, `id` INTEGER NOT NULL, `at` TIMESTAMP, PRIMARY KEY (`shard`, `id`))
COMMIT
-- ^ create scoped

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `scoped` (`shard`, `id`, `at`) VALUES (?, ?, ?)
COMMIT
-- ^ append

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_ab27f69b`
CREATE TABLE `_penstock_new_ab27f69b` (`shard` TEXT NOT NULL, `id` INTEGER NOT NULL, `at` TIMESTAMP, PRIMARY KEY (`shard`, `id`))
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage scoped

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_ab27f69b` (`shard`, `id`, `at`) VALUES (?, ?, ?) ON CONFLICT (`shard`, `id`) DO UPDATE SET `at` = excluded.`at`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
DELETE FROM `scoped` WHERE `shard` IN ('text 2') AND (`id` >= 2 AND `id` < 6)
INSERT INTO `scoped` (`shard`, `id`, `at`) SELECT n.`shard`, n.`id`, n.`at` FROM `_penstock_new_ab27f69b` n
DROP TABLE `_penstock_new_ab27f69b`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap a scope

SELECT +`shard`, +`id`, +`at` FROM `scoped` WHERE `shard` IN ('text 2') AND (`id` >= 2 AND `id` < 6) OR `shard` IS NULL
-- ^ scan a scope

SELECT +`shard`, +`id`, +`at` FROM `scoped` WHERE (replace(`at`, 'T', ' ') >= '1970-01-01 00:00:00' AND replace(`at`, 'T', ' ') < '2020-01-02 12:00:00') OR `at` IS NULL
-- ^ scan a scope of times

SELECT +`id` FROM `referred` WHERE (`id` >= 2 AND `id` < 6) OR `id` IS NULL
-- ^ scan a range of keys

SELECT +`id` FROM `referred` WHERE (`id`) IN (SELECT * FROM (VALUES (1)))
-- ^ scan: [null,null]


-- ======== Soft deletes and erasure
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `soft` (`id` INTEGER NOT NULL, `_is_deleted` INTEGER, `_generation` INTEGER, `_synced_at` TIMESTAMP, PRIMARY KEY (`id`))
COMMIT
-- ^ create soft

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `soft` (`id`, `_is_deleted`, `_generation`, `_synced_at`) VALUES (?, ?, ?, ?)
COMMIT
-- ^ append

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
UPDATE `soft` SET `_synced_at` = '2020-01-02 12:00:00' WHERE `_synced_at` IS NULL
UPDATE `soft` SET `_is_deleted` = TRUE, `_synced_at` = '2020-01-02 12:00:00' WHERE `_generation` <> 2 AND NOT `_is_deleted`
COMMIT
-- ^ sweep

BEGIN
UPDATE `_penstock_tables` SET revision = revision WHERE name = ?
DELETE FROM `soft` WHERE `id` = ?
COMMIT
-- ^ erase


-- ======== A history
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `history` (`id` INTEGER, `_op` TEXT, `_row_number` INTEGER NOT NULL, PRIMARY KEY (`_row_number`))
COMMIT
-- ^ create history

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `history` (`_row_number`, `id`, `_op`) VALUES (?, ?, ?)
COMMIT
-- ^ append

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
ALTER TABLE `history` ADD COLUMN `size` INTEGER
ROLLBACK
PRAGMA foreign_keys = 0
-- ^ repeat an alteration: ["error: blocked false, pending false, needs load true, rejected false"]


-- ======== A table without a key, and its cutover
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `keyless` (`id` INTEGER, `_row_hash` TEXT, `_row_number` INTEGER NOT NULL, PRIMARY KEY (`_row_number`))
CREATE INDEX RANDOM ON `keyless` (`_row_hash`)
COMMIT
-- ^ create keyless

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `keyless` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?)
COMMIT
-- ^ append

BEGIN
SELECT c.name FROM pragma_index_list(?) i, pragma_index_info(i.name) c WHERE c.seqno = 0 AND c.name = ?
COMMIT
-- ^ index the hashes

SELECT `_row_hash`, `_row_number` FROM `keyless` WHERE `_row_hash` IN (?)
-- ^ find: [{"text 1":[1]},null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_8b7c59df`
CREATE TABLE `_penstock_new_8b7c59df` (`id` INTEGER, `_row_hash` TEXT, `_row_number` INTEGER NOT NULL, PRIMARY KEY (`_row_number`))
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage keyless

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_8b7c59df` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?) ON CONFLICT (`_row_number`) DO UPDATE SET `id` = excluded.`id`, `_row_hash` = excluded.`_row_hash`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
SELECT c.name FROM pragma_index_list(?) i, pragma_index_info(i.name) c WHERE c.seqno = 0 AND c.name = ?
CREATE INDEX RANDOM ON `_penstock_new_8b7c59df` (`_row_hash`)
COMMIT
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NO ... d8847116
DROP TABLE `keyless`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_8b7c59df` RENAME TO `keyless`
PRAGMA legacy_alter_table = OFF
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

-- ^ validate: [0,null]

BEGIN
SELECT c.name FROM sqlite_schema t, pragma_table_info(?1) c WHERE t.name = ?1 COLLATE NOCASE AND t.sql LIKE '% AUTOINCREMENT%' AND c.name = ?2 COLLATE NOCASE AND c.pk
COMMIT
-- ^ set the sequences

-- ^ add what is deferred: [0,null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_cutover` (name TEXT PRIMARY KEY, cut_over_at TEXT NOT NULL)
DELETE FROM `_penstock_cutover` WHERE name IN (?)
INSERT INTO `_penstock_cutover` (name, cut_over_at) VALUES (?, ?)
COMMIT
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT l.name, i.name FROM pragma_index_list(?1) l, pragma_index_info(l.name) i WHERE l.origin = 'c' AND i.name IS NOT NULL
DROP INDEX IF EXISTS `RANDOM`
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_8b7c59df`
CREATE TABLE `_penstock_old_8b7c59df` (`id` INTEGER)
INSERT INTO `_penstock_old_8b7c59df` SELECT `id` FROM `keyless`
DROP TABLE `keyless`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_8b7c59df` RENAME TO `keyless`
PRAGMA legacy_alter_table = OFF
COMMIT
BEGIN
DROP TABLE IF EXISTS `_penstock_new_8b7c59df`
DROP TABLE IF EXISTS `_penstock_old_8b7c59df`
DROP TABLE IF EXISTS `_penstock_ref_8b7c59df`
COMMIT
BEGIN
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ hand over

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, cut_over_at FROM `_penstock_cutover` WHERE LOWER(name) = LOWER(?)
-- ^ find the cutover: ["DELETE FROM `_penstock_cutover` WHERE name = 'keyless'"]

SELECT '' FROM sqlite_schema WHERE name = '_penstock_tables'
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
-- ^ list the tables: [[{"table":"history"},{"table":"long_keys"},{"table":"referred"},{"table":"renamed"},{"table":"scoped"},{"table":"soft"},{"table":"wide_keys"}],null]


-- ======== Adoption
-- ^ read the server: [null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_72578cfa`
CREATE TABLE `_penstock_new_72578cfa` (`id` INTEGER NOT NULL, `name` TEXT, `at` TIMESTAMP, PRIMARY KEY (`id`))
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage adopted

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_72578cfa` (`id`, `name`, `at`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`, `at` = excluded.`at`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NO ... d8847116
DROP TABLE `adopted`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_72578cfa` RENAME TO `adopted`
PRAGMA legacy_alter_table = OFF
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM `prepared` LIMIT 1
-- ^ survey: [{"Columns":["id","name","note"],"HasRows":false,"HasConstraints":false},null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(?1) l, pragma_index_info(l.name) i WHERE l."unique" AND NOT l.partial UNION ALL SELECT '', name FROM pragma_table_info(?1) WHERE pk > 0
DROP TABLE IF EXISTS `_penstock_new_3725d93a`
CREATE TABLE `_penstock_new_3725d93a` (`id` INT NOT NULL, `name` VARCHAR(20), `at` TIMESTAMP, PRIMARY KEY (`id`))
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage prepared

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_3725d93a` (`id`, `name`, `at`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`, `at` = excluded.`at`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
ALTER TABLE `prepared` ADD COLUMN `at` TIMESTAMP
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
DROP TABLE IF EXISTS `_penstock_old_3725d93a`
CREATE TABLE `_penstock_old_3725d93a` (`id` INT NOT NULL, `note` VARCHAR(20), PRIMARY KEY (`id`))
INSERT INTO `_penstock_old_3725d93a` (`id`, `note`) SELECT `id`, `note` FROM `prepared` WHERE `id` IS NOT NULL
DELETE FROM `prepared`
INSERT INTO `prepared` (`id`, `name`, `at`, `note`) SELECT n.`id`, n.`name`, n.`at`, t.`note` FROM `_penstock_new_3725d93a` n JOIN `_penstock_old_3725d93a` t ON n.`id` = t.`id`
INSERT INTO `prepared` (`id`, `name`, `at`) SELECT n.`id`, n.`name`, n.`at` FROM `_penstock_new_3725d93a` n LEFT JOIN `_penstock_old_3725d93a` t ON n.`id` = t.`id` WHERE t.`id` IS NULL
DROP TABLE `_penstock_old_3725d93a`
DROP TABLE `_penstock_new_3725d93a`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
DROP TABLE IF EXISTS `_penstock_new_d3a0d03f`
CREATE TABLE `_penstock_new_d3a0d03f` (`id` INT, `_row_hash` TEXT, `_row_number` INTEGER NOT NULL, PRIMARY KEY (`_row_number`))
CREATE INDEX RANDOM ON `_penstock_new_d3a0d03f` (`_row_hash`)
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage prepared_keyless

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_d3a0d03f` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?) ON CONFLICT (`_row_number`) DO UPDATE SET `id` = excluded.`id`, `_row_hash` = excluded.`_row_hash`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
SELECT c.name FROM pragma_index_list(?) i, pragma_index_info(i.name) c WHERE c.seqno = 0 AND c.name = ?
COMMIT
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
ALTER TABLE `prepared_keyless` ADD COLUMN `_row_hash` TEXT
ALTER TABLE `prepared_keyless` ADD COLUMN `_row_number` INTEGER
CREATE INDEX RANDOM ON `prepared_keyless` (`_row_hash`)
CREATE UNIQUE INDEX RANDOM ON `prepared_keyless` (`_row_number`)
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
DELETE FROM `prepared_keyless`
INSERT INTO `prepared_keyless` (`id`, `_row_hash`, `_row_number`) SELECT n.`id`, n.`_row_hash`, n.`_row_number` FROM `_penstock_new_d3a0d03f` n
DROP TABLE `_penstock_new_d3a0d03f`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap: [null]

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
UPDATE `prepared` SET `name` = ? WHERE `id` = ?
COMMIT
-- ^ patch

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
ALTER TABLE `prepared` RENAME COLUMN `name` TO `_penstock_name`
ALTER TABLE `prepared` RENAME COLUMN `_penstock_name` TO `title`
ALTER TABLE `prepared` ADD COLUMN `size` INTEGER
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ alter

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
-- ^ check the columns: [null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT +`id`, +`title`, +`size` FROM `prepared`
-- ^ scan: [["1 ","2 "],null]


-- ======== Groups
-- ^ read the server: [null]

-- ^ a group of the kind 3: [false,null,null]

-- ^ a group of the kind 6: [false,null,null]

-- ^ a group of the kind 4: [false,null,null]

-- ^ a group of the kind 1: [false,null,null]


-- ======== Whole transactions
-- ^ read the server: [null]

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_1` (`id` INTEGER NOT NULL, `place` INTEGER, `size` INTEGER, PRIMARY KEY (`id`))
COMMIT
-- ^ create whole_1

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `whole_1` (`id`, `place`, `size`) VALUES (?, ?, ?)
COMMIT
-- ^ append

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_2` (`id` INTEGER NOT NULL, `place` INTEGER, `size` INTEGER, PRIMARY KEY (`id`))
COMMIT
-- ^ create whole_2

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `whole_2` (`id`, `place`, `size`) VALUES (?, ?, ?)
COMMIT
-- ^ append

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_3` (`id` INTEGER NOT NULL, `place` INTEGER, `size` INTEGER, PRIMARY KEY (`id`))
COMMIT
-- ^ create whole_3

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `whole_3` (`id`, `place`, `size`) VALUES (?, ?, ?)
COMMIT
-- ^ append

BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
CREATE TABLE `whole_4` (`id` INTEGER NOT NULL, `place` INTEGER, `size` INTEGER, PRIMARY KEY (`id`))
COMMIT
-- ^ create whole_4

BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `whole_4` (`id`, `place`, `size`) VALUES (?, ?, ?)
COMMIT
-- ^ append

BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DELETE FROM `whole_2`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
SAVEPOINT _penstock_try
INSERT INTO `whole_1` (`id`, `place`) VALUES (?, ?) ON CONFLICT (`id`) DO UPDATE SET `place` = excluded.`place`
ROLLBACK TO SAVEPOINT _penstock_try
RELEASE SAVEPOINT _penstock_try
SELECT 'found' FROM pragma_foreign_keys WHERE foreign_keys LIMIT 1
DROP TABLE IF EXISTS `_penstock_changes_0`
DROP TABLE IF EXISTS `_penstock_saved_0`
CREATE TEMPORARY TABLE `_penstock_changes_0` AS SELECT `id`, `place` FROM `whole_1` LIMIT 0
INSERT INTO `_penstock_changes_0` (`id`, `place`) VALUES (?, ?)
CREATE TEMPORARY TABLE `_penstock_saved_0` AS SELECT n.`id`, n.`place`, t.`size`, t.`id` IS NULL AS _penstock_new FROM `_penstock_changes_0` n LEFT JOIN `whole_1` t ON t.`id` = n.`id`
DELETE FROM `whole_1` WHERE `id` = ?
INSERT INTO `whole_1` (`id`, `place`, `size`) SELECT `id`, `place`, `size` FROM `_penstock_saved_0` WHERE NOT _penstock_new
INSERT INTO `whole_1` (`id`, `place`, `size`) SELECT `id`, `place`, `size` FROM `_penstock_saved_0` WHERE _penstock_new
DROP TABLE IF EXISTS `_penstock_changes_0`
DROP TABLE IF EXISTS `_penstock_saved_0`
COMMIT
-- ^ exchange values and truncate

BEGIN
-- ^ a group of the kind 1: [false,null,null]

COMMIT
-- ^ commit a group


-- ======== The full schema
-- ^ read the server: [null]

PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
SELECT state FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, ?) ON CONFLICT (name) DO UPDATE SET state = excluded.state
SELECT state FROM `_penstock_tables` WHERE name = ?
SAVEPOINT _penstock_try
CREATE TABLE `children` (`id` INTEGER, `_row_hash` TEXT, `_row_number` INTEGER NOT NULL, PRIMARY KEY (`_row_number`))
CREATE INDEX RANDOM ON `children` (`_row_hash`)
RELEASE SAVEPOINT _penstock_try
COMMIT
-- ^ create children

PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `children` (`_row_number`, `id`, `_row_hash`) VALUES (?, ?, ?)
COMMIT
-- ^ append

PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_eb19a238`
CREATE TABLE `_penstock_old_eb19a238` (`id` INTEGER, `_row_hash` TEXT, `_row_number` INTEGER NOT NULL, PRIMARY KEY (`_row_number`), CONSTRAINT `has_parent` FOREIGN KEY (`id`) REFERENCES `parents` (`id`))
INSERT INTO `_penstock_old_eb19a238` SELECT `id`, `_row_hash`, `_row_number` FROM `children`
DROP TABLE `children`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_eb19a238` RENAME TO `children`
PRAGMA legacy_alter_table = OFF
CREATE INDEX RANDOM ON `children` (`_row_hash`)
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ furnish children: [0,0,false,null]

PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
DELETE FROM `_penstock_tables` WHERE name = ?
SELECT state FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
SELECT state FROM `_penstock_tables` WHERE name = ?
SAVEPOINT _penstock_try
CREATE TABLE `parents` (`id` INTEGER NOT NULL, `size` INTEGER, PRIMARY KEY (`id`))
RELEASE SAVEPOINT _penstock_try
COMMIT
-- ^ create parents

PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `parents` (`id`, `size`) VALUES (?, ?)
COMMIT
-- ^ append

PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT name FROM sqlite_schema WHERE tbl_name <> ?1 COLLATE NOCASE
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_13aa2a74`
CREATE TABLE `_penstock_old_13aa2a74` (`id` INTEGER NOT NULL, `size` INTEGER NOT NULL DEFAULT 5, PRIMARY KEY (`id` AUTOINCREMENT), CONSTRAINT `is_small` CHECK ((`size` < 100)))
INSERT INTO `_penstock_old_13aa2a74` SELECT `id`, `size` FROM `parents`
DROP TABLE `parents`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_13aa2a74` RENAME TO `parents`
PRAGMA legacy_alter_table = OFF
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
CREATE UNIQUE INDEX `parents_of_size` ON `parents` (`size`)
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ furnish parents: [1,0,false,null]

PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM pragma_index_list(?1) WHERE "unique" AND origin <> 'pk'
INSERT INTO `parents` (`id`, `size`) VALUES (?, ?) ON CONFLICT (`id`) DO UPDATE SET `size` = excluded.`size`
ROLLBACK
-- ^ violate a check: ["error: blocked false, pending true, needs load false, rejected false"]

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_13aa2a74`
CREATE TABLE `_penstock_old_13aa2a74` (`id` INTEGER NOT NULL, `size` INTEGER NOT NULL DEFAULT 5, PRIMARY KEY (`id` AUTOINCREMENT))
INSERT INTO `_penstock_old_13aa2a74` SELECT `id`, `size` FROM `parents`
DROP TABLE `parents`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_13aa2a74` RENAME TO `parents`
PRAGMA legacy_alter_table = OFF
CREATE UNIQUE INDEX `parents_of_size` ON `parents` (`size`)
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
-- ^ relax: [1,null]

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_13aa2a74`
SELECT state FROM `_penstock_tables` WHERE name = ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
SELECT state FROM `_penstock_tables` WHERE name = ?
SAVEPOINT _penstock_try
CREATE TABLE `_penstock_new_13aa2a74` (`id` INTEGER NOT NULL, `size` INTEGER, PRIMARY KEY (`id`))
RELEASE SAVEPOINT _penstock_try
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage parents

PRAGMA foreign_keys = OFF
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_13aa2a74` (`id`, `size`) VALUES (?, ?) ON CONFLICT (`id`) DO UPDATE SET `size` = excluded.`size`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NO ... d8847116
DROP TABLE `parents`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_13aa2a74` RENAME TO `parents`
PRAGMA legacy_alter_table = OFF
CREATE UNIQUE INDEX `parents_of_size` ON `parents` (`size`)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap

PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT name FROM sqlite_schema WHERE tbl_name <> ?1 COLLATE NOCASE
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_13aa2a74`
CREATE TABLE `_penstock_old_13aa2a74` (`id` INTEGER NOT NULL ... 378fcf06
INSERT INTO `_penstock_old_13aa2a74` SELECT `id`, `size` FROM `parents`
DROP TABLE `parents`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_13aa2a74` RENAME TO `parents`
PRAGMA legacy_alter_table = OFF
CREATE UNIQUE INDEX `parents_of_size` ON `parents` (`size`)
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
-- ^ furnish parents: [1,0,false,null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT +`id`, +`size` FROM `parents`
-- ^ scan: [["1 1","2 2"],null]

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
DROP INDEX IF EXISTS `parents_of_size`
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_13aa2a74`
CREATE TABLE `_penstock_old_13aa2a74` (`id` INTEGER NOT NULL, `size` INTEGER, PRIMARY KEY (`id` AUTOINCREMENT))
INSERT INTO `_penstock_old_13aa2a74` SELECT `id`, `size` FROM `parents`
DROP TABLE `parents`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_13aa2a74` RENAME TO `parents`
PRAGMA legacy_alter_table = OFF
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
ALTER TABLE `parents` DROP COLUMN `size`
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ drop a column

SELECT type, name FROM sqlite_schema
-- ^ objects/compare: [{},null]

-- ^ objects/plan: [{},"error: blocked false, pending false, needs load false, rejected false"]

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
ALTER TABLE `adopted` RENAME TO `_penstock_dropped_adopted`
COMMIT
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
ANALYZE `children`
COMMIT
-- ^ tidy: [null,null]

PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name FROM sqlite_schema t, pragma_table_info(?1) c  ... 139c9653
DELETE FROM sqlite_sequence WHERE name = 'parents'
INSERT INTO sqlite_sequence (name, seq) VALUES ('parents', 50 - 1)
COMMIT
-- ^ set the sequences

SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
-- ^ release

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
INSERT INTO `_penstock_tables` (name, revision, state) VALUE ... e0d76151
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'index', '', name, '' FROM pragma_index_list(?1)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT 'found' FROM `children` c WHERE c.`id` IS NOT NULL AND NOT EXISTS (SELECT 1 FROM `parents` p WHERE p.`id` = c.`id`) LIMIT 1
COMMIT
-- ^ validate: [0,null]

PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name FROM sqlite_schema t, pragma_table_info(?1) c  ... 139c9653
COMMIT
-- ^ set the sequences

SELECT name, state FROM `_penstock_tables` WHERE name IN (?)
-- ^ add what is deferred: [0,null]

PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_cutover` (name TEXT PRIMARY KEY, cut_over_at TEXT NOT NULL)
DELETE FROM `_penstock_cutover` WHERE name IN (?)
INSERT INTO `_penstock_cutover` (name, cut_over_at) VALUES (?, ?)
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT l.name, i.name FROM pragma_index_list(?1) l, pragma_i ... 6d2d999d
DROP INDEX IF EXISTS `RANDOM`
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL
DROP TABLE IF EXISTS `_penstock_old_eb19a238`
CREATE TABLE `_penstock_old_eb19a238` (`id` INTEGER, CONSTRAINT `has_parent` FOREIGN KEY (`id`) REFERENCES `parents` (`id`))
INSERT INTO `_penstock_old_eb19a238` SELECT `id` FROM `children`
DROP TABLE `children`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_eb19a238` RENAME TO `children`
PRAGMA legacy_alter_table = OFF
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
DROP TABLE IF EXISTS `_penstock_new_eb19a238`
DROP TABLE IF EXISTS `_penstock_old_eb19a238`
DROP TABLE IF EXISTS `_penstock_ref_eb19a238`
COMMIT
PRAGMA foreign_keys = OFF
BEGIN
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
-- ^ hand over

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, cut_over_at FROM `_penstock_cutover` WHERE LOWER(name) = LOWER(?)
-- ^ find the cutover: ["DELETE FROM `_penstock_cutover` WHERE name = 'children'"]


-- ======== The way back
-- ^ read the server: [null]

PRAGMA foreign_keys = OFF
BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
COMMIT
-- ^ check: ["error: blocked true, pending false, needs load false, rejected false"]


-- ======== A copy that replaces a table
-- ^ read the server: [null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
-- ^ match the columns: [{"Kinds":{"name":"text"},"RefusesNull":true},null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'the ' || type || ' ' || name, '' FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL UNION ALL SELECT 'UNIQUE (' || (SELECT group_concat(name, ', ') FROM pragma_index_info(l.name)) || ')', '' FROM pragma_index_list(?1) l WHERE origin = 'u' UNION ALL SELECT 'the foreign key to table ' || "table", '' FROM pragma_foreign_key_list(?1) UNION ALL SELECT 'its ' || column1 || ' clauses', '' FROM (VALUES ('CHECK'), ('COLLATE'), ('AUTOINCREMENT'), ('STRICT'), ('WITHOUT ROWID')), sqlite_schema WHERE name = ?1 COLLATE NOCASE AND upper(sql) || ' ' GLOB '*[^A-Z0-9_"]' || column1 || '[^A-Z0-9_"]*'
-- ^ list the parts

PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_ad133987`
CREATE TABLE `_penstock_new_ad133987` (`id` INTEGER, `name` TEXT)
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
COMMIT
PRAGMA foreign_keys = 0
-- ^ stage replaced

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_ad133987` (`_rowid_`, `id`, `name`) VALUES (?, ?, ?) ON CONFLICT (`_rowid_`) DO UPDATE SET `id` = excluded.`id`, `name` = excluded.`name`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT CAST(`id` AS TEXT), CAST(`name` AS TEXT) FROM `_penstock_new_ad133987`
DROP TABLE IF EXISTS `_penstock_old_ad133987`
CREATE TABLE `_penstock_old_ad133987` (`id` INT, `name` VARCHAR(20))
INSERT INTO `_penstock_old_ad133987` SELECT `id`, `name` FROM `_penstock_new_ad133987`
DROP TABLE `_penstock_new_ad133987`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_ad133987` RENAME TO `_penstock_new_ad133987`
PRAGMA legacy_alter_table = OFF
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT 'found' FROM `_penstock_new_ad133987` WHERE `id` IS NULL LIMIT 1
SELECT 'found' FROM `_penstock_new_ad133987` WHERE `name` IS NULL LIMIT 1
DROP TABLE IF EXISTS `_penstock_old_ad133987`
CREATE TABLE `_penstock_old_ad133987` (`id` INT NOT NULL, `name` VARCHAR(20) NOT NULL, PRIMARY KEY (`id`))
INSERT INTO `_penstock_old_ad133987` SELECT `id`, `name` FROM `_penstock_new_ad133987`
DROP TABLE `_penstock_new_ad133987`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_old_ad133987` RENAME TO `_penstock_new_ad133987`
PRAGMA legacy_alter_table = OFF
COMMIT
-- ^ keep the constraints

SELECT state FROM `_penstock_tables` WHERE name = ?
PRAGMA foreign_keys
PRAGMA foreign_keys = OFF
BEGIN
SELECT revision FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT sql FROM sqlite_schema WHERE tbl_name = ?1 COLLATE NO ... d8847116
DROP TABLE `replaced`
PRAGMA legacy_alter_table = ON
ALTER TABLE `_penstock_new_ad133987` RENAME TO `replaced`
PRAGMA legacy_alter_table = OFF
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
COMMIT
PRAGMA foreign_keys = 0
-- ^ swap

BEGIN
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT state FROM `_penstock_tables` WHERE name = ?
SELECT l.name, i.name FROM pragma_index_list(?1) l, pragma_i ... 6d2d999d
COMMIT
BEGIN
DROP TABLE IF EXISTS `_penstock_new_ad133987`
DROP TABLE IF EXISTS `_penstock_old_ad133987`
DROP TABLE IF EXISTS `_penstock_ref_ad133987`
COMMIT
BEGIN
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
PRAGMA wal_checkpoint(TRUNCATE)
-- ^ end the copy


-- ======== A copy with --upsert
-- ^ read the server: [null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT '', name FROM sqlite_schema WHERE type = 'table'
-- ^ match a missing table: [{"Kinds":{},"RefusesNull":false},"error: blocked true, pending false, needs load false, rejected false"]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
SELECT CAST(t.`at` AS TEXT) FROM `upserted` AS t WHERE t.`at` IS NOT NULL LIMIT 100
-- ^ match the columns: [{"Kinds":{"at":"time text","id":"number","name":"text"},"RefusesNull":false},null]

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
BEGIN
CREATE TABLE IF NOT EXISTS `_penstock_tables` (name TEXT COL ... 64468730
SELECT revision FROM `_penstock_tables` WHERE name = ?
DROP TABLE IF EXISTS `_penstock_new_24ba6536`
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, ?, ?)
CREATE TABLE `_penstock_new_24ba6536` (`id` INT NOT NULL, `name` VARCHAR(20), `at` TIMESTAMP, PRIMARY KEY (`id`))
COMMIT
-- ^ create the staging table

BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
COMMIT
BEGIN
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_tables` WHERE name = ?
PRAGMA cache_size = -16000
SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE
INSERT INTO `_penstock_new_24ba6536` (`id`, `name`, `at`) VALUES (?, ?, ?) ON CONFLICT (`id`) DO UPDATE SET `name` = excluded.`name`, `at` = excluded.`at`
INSERT INTO `_penstock_tables` (name, revision, state) VALUES (?, 0, '{}')
PRAGMA wal_autocheckpoint = 16000
COMMIT
-- ^ write a range

SELECT count(*) FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
BEGIN
UPDATE `_penstock_tables` SET revision = ?, state = ? WHERE name = ? AND revision = ?
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
COMMIT
-- ^ end the ranges

SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT name, revision, state FROM `_penstock_tables` WHERE name = ?
SELECT c.name, c.type, NOT c."notnull", c.dflt_value IS NOT  ... 65c2f963
SELECT l.name, COALESCE(i.name, '') FROM pragma_index_list(? ... 8da82f1f
PRAGMA foreign_keys = ON
BEGIN
PRAGMA defer_foreign_keys = ON
SELECT 'found' FROM `_penstock_new_24ba6536` AS n LIMIT 1
SELECT revision, state FROM `_penstock_tables` WHERE name = ?
SELECT 'found' FROM `_penstock_new_24ba6536` AS n WHERE n.`id` IS NULL LIMIT 1
SELECT CAST(n.`id` AS TEXT) FROM `_penstock_new_24ba6536` AS n GROUP BY n.`id` HAVING count(*) > 1 LIMIT 1
SELECT CAST(n.`at` AS TEXT) FROM `_penstock_new_24ba6536` AS n WHERE typeof(n.`at`) IN ('integer', 'real') LIMIT 1
SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE
UPDATE `upserted` AS t SET `name` = n.`name`, `at` = n.`at` FROM `_penstock_new_24ba6536` AS n WHERE t.`id` = n.`id`
SELECT count(*) FROM `_penstock_new_24ba6536` AS n
INSERT INTO `upserted` (`id`, `name`, `at`) SELECT n.`id`, n.`name`, n.`at` FROM `_penstock_new_24ba6536` AS n WHERE NOT EXISTS (SELECT 1 FROM `upserted` AS t WHERE t.`id` = n.`id`) ORDER BY n.`id`
COMMIT
-- ^ add the rows: [{"added":[{"table":"upserted","inserted":1,"updated":1}]},null]

BEGIN
DROP TABLE IF EXISTS `_penstock_new_24ba6536`
DROP TABLE IF EXISTS `_penstock_old_24ba6536`
DROP TABLE IF EXISTS `_penstock_ref_24ba6536`
COMMIT
BEGIN
SELECT name FROM `_penstock_tables` WHERE revision > 0 ORDER BY name
DELETE FROM `_penstock_tables` WHERE name BETWEEN ? AND ?
DELETE FROM `_penstock_tables` WHERE name = ?
DELETE FROM `_penstock_tables` WHERE name = ?
COMMIT
PRAGMA wal_checkpoint(TRUNCATE)
-- ^ end the copy

