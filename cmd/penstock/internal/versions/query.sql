-- One row for each version of a key. A version holds from _valid_from until just before _valid_to.
WITH events AS (
  SELECT {{range .All}}{{.Name}} AS {{.Alias}}, {{end}}
    {{.Number}} AS n, {{.Op}} AS op, {{.Time}} AS ts,
    {{.Enclosed .Unavailable}} AS unavailable,
    count(CASE WHEN {{.Op}} = 't' THEN 1 END) OVER (ORDER BY {{.Number}}) AS truncations,
    count(CASE WHEN {{.Op}} = 't' AND {{.Unavailable}} = '*' THEN 1 END) OVER (ORDER BY {{.Number}}) AS gaps
  FROM {{.Table}}
), changes AS (
  SELECT events.*,
{{- range .Large}}
    count(CASE WHEN {{.IsSent}} THEN 1 END) OVER by_key AS {{.Alias}}_sent,
{{- end}}
    {{.Next "op"}} AS next_op, {{.Next "ts"}} AS next_ts,
    {{.Next "truncations"}} AS next_truncations, {{.Next "gaps"}} AS next_gaps
  FROM events WHERE op <> 't'
  WINDOW by_key AS (PARTITION BY {{.Key}} ORDER BY n)
), whole_rows AS ( -- An unchanged TOAST value comes from the last change that has sent it.
  SELECT
{{- range .All}}
    {{if .IsSent}}first_value({{.Alias}}) OVER (PARTITION BY {{$.Key}}, {{.Alias}}_sent ORDER BY n) AS {{end}}{{.Alias}},
{{- end}}
    n, op, ts, truncations, gaps, next_op, next_ts, next_truncations, next_gaps
  FROM changes
), states AS (
  -- A row that has changed during its load follows from those changes.
  SELECT {{range .All}}{{.Alias}}, {{end}}n, ts, gaps, op = 'd' AS is_gone
  FROM whole_rows WHERE op <> 'r' OR next_ts IS NULL OR next_ts >= ts
  UNION ALL -- A truncation deletes a row, unless it begins a resync that has found the row.
  SELECT {{range .All}}r.{{.Alias}}, {{end}}t.n, t.ts, t.gaps, TRUE
  FROM whole_rows r JOIN events t ON t.op = 't' AND t.truncations = r.truncations + 1
  WHERE r.op <> 'd' AND (r.next_op IS NULL OR r.next_truncations > r.truncations AND (r.next_op = 'c' OR r.next_gaps > t.gaps))
), compared AS (
  SELECT states.*, min(ts) OVER (PARTITION BY {{.Key}} ORDER BY n DESC) AS valid_from,
    ({{.HasChanged "is_gone"}})
{{- range .Compared}}
    OR ({{$.HasChanged .Exact}})
{{- end}} AS differs
  FROM states
  WINDOW by_key AS (PARTITION BY {{.Key}} ORDER BY n)
), versions AS (
  SELECT compared.*, {{.Next "valid_from"}} AS valid_to, {{.Next "gaps"}} AS last_gaps
  FROM compared WHERE differs
  WINDOW by_key AS (PARTITION BY {{.Key}} ORDER BY n)
)
SELECT {{range .All}}{{.Alias}} AS {{.Name}}, {{end}}
  valid_from AS _valid_from, valid_to AS _valid_to, n AS _version,
  gaps < coalesce(last_gaps, (SELECT max(gaps) FROM events)) AS _has_gap
FROM versions WHERE NOT is_gone{{.Settings}}
