SET TRANSACTION ISOLATION LEVEL SNAPSHOT;

SELECT DB_NAME(), SCHEMA_NAME(schema_id), name, IIF(type = 'V', 'VIEW', 'TABLE') FROM sys.objects
WHERE type IN ('U', 'V') AND is_ms_shipped = 0;

SELECT SYSUTCDATETIME();

SELECT * FROM [shop].[odd "name]]] t WHERE 1 = 0;

SELECT t.*, t.[id] AS penstock_0 FROM [shop].[odd "name]]] t WHERE t.[id] IS NOT NULL ORDER BY t.[id];

SELECT t.*, t.[id] AS penstock_0 FROM [shop].[odd "name]]] t WHERE t.[id] > 7 AND t.[id] <= 9 ORDER BY t.[id];

SELECT MAX(t.[id]) FROM [shop].[odd "name]]] t WHERE t.[id] > 7;

SELECT COUNT(DISTINCT t.[id]) FROM [shop].[odd "name]]] t WHERE t.[id] > 7 AND t.[id] <= 9;

SELECT MAX(t.[id]) FROM [shop].[odd "name]]] t;

SELECT t.*, t.[changed] AS penstock_0 FROM [shop].[odd "name]]] t WHERE t.[changed] < CAST(CAST('2020-01-03T00:00:00' AS datetime2) AS datetime) ORDER BY t.[changed];

SELECT t.*, t.[changed] AS penstock_0 FROM [shop].[odd "name]]] t WHERE t.[changed] > CAST(CAST('2020-01-02T03:04:05.8333333' AS datetime2) AS datetime) AND t.[changed] < CAST(CAST('2020-01-03T00:00:00' AS datetime2) AS datetime) ORDER BY t.[changed];

SELECT t.*, COALESCE(t.[changed], t.[created]) AS penstock_0, t.[id] AS penstock_1 FROM (SELECT * FROM a WHERE b = 1
) t WHERE t.[id] IS NOT NULL AND COALESCE(t.[changed], t.[created]) >= CAST(CAST('2020-01-02T03:04:05.8333333' AS datetime2) AS datetimeoffset) AND (COALESCE(t.[changed], t.[created]) > CAST(CAST('2020-01-02T03:04:05.8333333' AS datetime2) AS datetimeoffset) OR t.[id] > 7) AND COALESCE(t.[changed], t.[created]) < CAST(CAST('2020-01-03T00:00:00' AS datetime2) AS datetimeoffset) ORDER BY COALESCE(t.[changed], t.[created]), t.[id];
