"""Reads tables with DuckDB, pyiceberg, deltalake and hudi. Each line of the input is a request, and gets a line of JSON."""

import decimal, glob, importlib, json, os, sys, time, warnings

import duckdb, pyarrow

warnings.filterwarnings("ignore", "Arrow output on a DB-API result")  # db.sql, which it suggests, has no result for some statements
db = duckdb.connect()
db.execute("SET enable_progress_bar = false")  # a slow query or LOAD would draw it among the answers
for name in ("avro", "iceberg"):
    folder = os.path.dirname(importlib.import_module("duckdb_extension_" + name).__file__)
    db.execute("LOAD '%s'" % glob.glob(folder + "/extensions/*/*.duckdb_extension")[0])
db.execute("SET TimeZone = 'UTC'")


def text(value):
    """Returns a value as text that is the same for both readers."""
    if value is None:
        return "NULL"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, bytes):
        return "0x" + value.hex()
    if isinstance(value, decimal.Decimal):
        return format(value, "f")
    if isinstance(value, dict):
        return "{" + " ".join(k + "=" + text(v) for k, v in value.items()) + "}"
    if isinstance(value, tuple):
        return ":".join(map(text, value))
    if isinstance(value, list):
        return "[" + " ".join(map(text, value)) + "]"
    return str(value)


def values(column):
    """Returns the values of a column. DuckDB prints them if Python has no such dates."""
    try:
        return column.to_pylist()
    except OverflowError:
        return [row[0] for row in db.from_arrow(pyarrow.table({"v": column})).project("v::VARCHAR").fetchall()]


def read(request):
    if "sql" in request:
        return db.execute(request["sql"]).to_arrow_table()

    if "script" in request:
        scope = {"location": request["location"], "options": request["properties"] or {}}
        exec(request["script"], scope)
        return scope["result"]

    from pyiceberg.table import StaticTable

    if "metadata" in request:
        table = StaticTable.from_metadata(request["metadata"], request.get("properties") or {})
    else:
        from pyiceberg.catalog import load_catalog

        table = load_catalog("iceberg", **request["properties"]).load_table(request["table"])
    return table.scan().to_arrow()


for line in sys.stdin:
    try:
        start, cpu = time.time(), time.process_time()
        result = read(json.loads(line))
        answer = {"seconds": time.time() - start, "cpu": time.process_time() - cpu, "columns": result.column_names}
        answer["rows"] = list(zip(*([text(v) for v in values(column)] for column in result.columns)))
    except Exception as e:
        answer = {"error": "%s: %s" % (type(e).__name__, e)}
    print(json.dumps(answer), flush=True)
