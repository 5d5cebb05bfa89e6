CREATE TABLE [t] ([id] bigint NOT NULL,
	[name] nvarchar(450) COLLATE Latin1_General_100_BIN2 NOT NULL,
	[flag] bit,
	[i8] smallint,
	[i16] smallint,
	[i32] int,
	[i64] bigint,
	[f32] real,
	[f64] float,
	[f64_small] float,
	[str] nvarchar(max),
	[str_odd] nvarchar(max),
	[str_default] nvarchar(max) DEFAULT N'other',
	[bin] varbinary(max),
	[dec_small] decimal(38,2),
	[dec_whole] decimal(38,0),
	[dec_large] decimal(38,30),
	[dec_variable] decimal(38,10),
	[connect_date] date,
	[connect_time] time,
	[connect_timestamp] datetime2,
	[day] date,
	[time_ms] time,
	[time_us] time,
	[time_ns] time,
	[stamp_ms] datetime2,
	[stamp_us] datetime2,
	[stamp_ns] datetime2,
	[zoned_stamp] datetimeoffset,
	[zoned_time] varchar(32),
	[duration] bigint,
	[yr] int,
	[doc] nvarchar(max),
	[markup] xml,
	[uid] uniqueidentifier,
	[choice] nvarchar(max),
	[choices] nvarchar(max),
	[bits8] varbinary(max),
	[bits12] varbinary(max),
	[ints] nvarchar(max),
	[strs] nvarchar(max),
	[floats] nvarchar(max),
	[pairs] nvarchar(max),
	[spot] varbinary(max),
	[area] varbinary(max),
	[nested] nvarchar(max),
	[blobs] nvarchar(max),
	[days] nvarchar(max),
	[iso_date] date,
	[iso_time] time,
	[iso_stamp] datetime2,
	PRIMARY KEY ([id],
	[name]))

ALTER TABLE [t] ADD [n] bigint

ALTER TABLE [t] ADD [s] nvarchar(max) DEFAULT N'it''s \' NOT NULL WITH VALUES

INSERT INTO [t] ([id], [name], [flag], [at]) VALUES (@p1, @p2, @p3, @p4)

MERGE INTO [t] WITH (HOLDLOCK) t USING (SELECT @p1 AS [id], @p2 AS [name], @p3 AS [flag], @p4 AS [at]) v ON (t.[id] = v.[id] AND t.[name] = v.[name]) WHEN MATCHED THEN UPDATE SET t.[flag] = v.[flag], t.[at] = v.[at] WHEN NOT MATCHED THEN INSERT ([id], [name], [flag], [at]) VALUES (v.[id], v.[name], v.[flag], v.[at]);

MERGE INTO [t] WITH (HOLDLOCK) t USING (SELECT @p1 AS [id], @p2 AS [name]) v ON (t.[id] = v.[id] AND t.[name] = v.[name]) WHEN NOT MATCHED THEN INSERT ([id], [name]) VALUES (v.[id], v.[name]);

UPDATE [t] SET [flag] = @p1, [at] = @p2 WHERE [id] = @p3 AND [name] = @p4

UPDATE [t] SET [id] = [id] WHERE [id] = @p1 AND [name] = @p2

DELETE FROM [t] WHERE [id] = @p1 AND [name] = @p2

DELETE FROM [t]

SAVE TRANSACTION penstock

ROLLBACK TRANSACTION penstock

DELETE FROM [t] WHERE connector = @p1 AND topic = @p2 AND topic_partition = @p3
