CREATE TABLE `t` (`id` BIGINT NOT NULL,
	`name` VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL,
	`flag` TINYINT(1),
	`i8` TINYINT,
	`i16` SMALLINT,
	`i32` INT,
	`i64` BIGINT,
	`f32` FLOAT,
	`f64` DOUBLE,
	`f64_small` DOUBLE,
	`str` LONGTEXT,
	`str_odd` LONGTEXT,
	`str_default` LONGTEXT DEFAULT ('other'),
	`bin` LONGBLOB,
	`dec_small` DECIMAL(65,2),
	`dec_whole` DECIMAL(65,0),
	`dec_large` DECIMAL(65,30),
	`dec_variable` DECIMAL(65,30),
	`connect_date` DATE,
	`connect_time` TIME(6),
	`connect_timestamp` DATETIME(6),
	`day` DATE,
	`time_ms` TIME(6),
	`time_us` TIME(6),
	`time_ns` TIME(6),
	`stamp_ms` DATETIME(6),
	`stamp_us` DATETIME(6),
	`stamp_ns` DATETIME(6),
	`zoned_stamp` DATETIME(6),
	`zoned_time` VARCHAR(32),
	`duration` BIGINT,
	`yr` INT,
	`doc` JSON,
	`markup` LONGTEXT,
	`uid` VARCHAR(36),
	`choice` LONGTEXT,
	`choices` LONGTEXT,
	`bits8` BIT(8),
	`bits12` BIT(12),
	`ints` JSON,
	`strs` JSON,
	`floats` JSON,
	`pairs` JSON,
	`spot` POINT,
	`area` GEOMETRY,
	`nested` JSON,
	`blobs` JSON,
	`days` JSON,
	`iso_date` DATE,
	`iso_time` TIME(6),
	`iso_stamp` DATETIME(6),
	PRIMARY KEY (`id`,
	`name`)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4

ALTER TABLE `t` ADD `n` BIGINT

ALTER TABLE `t` ADD `s` LONGTEXT DEFAULT (CONVERT(X'69742773205c' USING utf8mb4)) NOT NULL

INSERT INTO `t` (`id`, `name`, `flag`, `at`) VALUES (?, ?, ?, ?)

INSERT INTO `t` (`id`, `name`, `flag`, `at`) VALUES (?, ?, ?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`) AND `name` = VALUES(`name`), `id`, (SELECT `id` UNION ALL SELECT `id`)), `flag` = VALUES(`flag`), `at` = VALUES(`at`)

INSERT INTO `t` (`id`, `name`) VALUES (?, ?) ON DUPLICATE KEY UPDATE `id` = IF(`id` = VALUES(`id`) AND `name` = VALUES(`name`), `id`, (SELECT `id` UNION ALL SELECT `id`))

UPDATE `t` SET `flag` = ?, `at` = ? WHERE `id` = ? AND `name` = ?

UPDATE `t` SET `id` = `id` WHERE `id` = ? AND `name` = ?

DELETE FROM `t` WHERE `id` = ? AND `name` = ?

DELETE FROM `t`

SAVEPOINT penstock

ROLLBACK TO SAVEPOINT penstock

DELETE FROM `t` WHERE connector = ? AND topic = ? AND topic_partition = ?
