CREATE TABLE `t` (`id` INTEGER NOT NULL,
	`name` TEXT NOT NULL,
	`flag` INTEGER,
	`i8` INTEGER,
	`i16` INTEGER,
	`i32` INTEGER,
	`i64` INTEGER,
	`f32` REAL,
	`f64` REAL,
	`f64_small` REAL,
	`str` TEXT,
	`str_odd` TEXT,
	`str_default` TEXT DEFAULT 'other',
	`bin` BLOB,
	`dec_small` NUMERIC,
	`dec_whole` TEXT,
	`dec_large` TEXT,
	`dec_variable` TEXT,
	`connect_date` DATE,
	`connect_time` TIME,
	`connect_timestamp` TIMESTAMP,
	`day` DATE,
	`time_ms` TIME,
	`time_us` TIME,
	`time_ns` TIME,
	`stamp_ms` TIMESTAMP,
	`stamp_us` TIMESTAMP,
	`stamp_ns` TIMESTAMP,
	`zoned_stamp` TIMESTAMP,
	`zoned_time` TEXT,
	`duration` INTEGER,
	`yr` INTEGER,
	`doc` TEXT,
	`markup` TEXT,
	`uid` TEXT,
	`choice` TEXT,
	`choices` TEXT,
	`bits8` BLOB,
	`bits12` BLOB,
	`ints` TEXT,
	`strs` TEXT,
	`floats` TEXT,
	`pairs` TEXT,
	`spot` BLOB,
	`area` BLOB,
	`nested` TEXT,
	`blobs` TEXT,
	`days` TEXT,
	`iso_date` DATE,
	`iso_time` TIME,
	`iso_stamp` TIMESTAMP,
	PRIMARY KEY (`id`,
	`name`))

ALTER TABLE `t` ADD `n` INTEGER

ALTER TABLE `t` ADD `s` TEXT DEFAULT 'it''s \' NOT NULL

INSERT INTO `t` (`id`, `name`, `flag`, `at`) VALUES (?, ?, ?, ?)

INSERT INTO `t` (`id`, `name`, `flag`, `at`) VALUES (?, ?, ?, ?) ON CONFLICT (`id`, `name`) DO UPDATE SET `flag` = excluded.`flag`, `at` = excluded.`at`

INSERT INTO `t` (`id`, `name`) VALUES (?, ?) ON CONFLICT (`id`, `name`) DO NOTHING

UPDATE `t` SET `flag` = ?, `at` = ? WHERE `id` = ? AND `name` = ?

UPDATE `t` SET `id` = `id` WHERE `id` = ? AND `name` = ?

DELETE FROM `t` WHERE `id` = ? AND `name` = ?

DELETE FROM `t`

SAVEPOINT penstock

ROLLBACK TO SAVEPOINT penstock

DELETE FROM `t` WHERE connector = ? AND topic = ? AND topic_partition = ?
