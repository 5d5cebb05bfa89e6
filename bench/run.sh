#!/bin/bash
# run.sh [-part REGEXP] [-list] [-fresh] runs the benchmarks of make bench. Figures compare only within one part.
#
# The output of each finished part is kept in bin/bench-results until all parts have finished, so an interrupted run
# continues with the others. A part that is named with -part always runs.
#
# With SMOKE=1 the programs run with little data and one round. That shows that they work, but gives no figures to quote.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
export CGO_ENABLED=0 AWS_EC2_METADATA_DISABLED=true
results=bin/bench-results pattern='' only_list='' failed=()
[ -z "${SMOKE:-}" ] || results=bin/bench-smoke-results
while [ $# -gt 0 ]; do
  case $1 in
    -part) pattern=$2 && shift ;;
    -list) only_list=1 ;;
    -fresh) rm -rf $results ;;
    *) echo "usage: $0 [-part REGEXP] [-list] [-fresh]" >&2 && exit 2 ;;
  esac
  shift
done

part() { # part NAME TITLE COMMAND...
  local name=$1 title=$2 result=$results/$1
  shift 2
  [[ $name =~ ${pattern:-.} ]] || return 0
  has_match=1
  if [ -n "$only_list" ]; then
    printf '%-18s %s\n' "$name" "$title"
    return
  fi

  printf '\n== %s: %s\n' "$name" "$title"
  if [ -z "$pattern" ] && [ -e "$result" ]; then
    cat "$result"
    return
  fi

  mkdir -p $results
  if { machine && "$@"; } | tee "$result.new"; then mv "$result.new" "$result"; else failed+=("$name"); fi
}

machine() {
  echo "$(date -u +%FT%RZ), $(nproc) cores, $(awk '/MemTotal/{printf "%.0f GiB", $2/1048576}' /proc/meminfo)," \
    "load $(cut -d' ' -f1 /proc/loadavg), $(go env GOVERSION)"
}

declare -A smoke_flags=(
  [path]="-rows 100000 -rounds 1 -length 2m -runs 2"
  [registry]="-schemas 1000 -starts 1"
  [pluginwire]="-records 10000 -rounds 1"
  [broker]="-rounds 1 -window 300ms -queues 10,1000"
  [connect]="-rounds 1 -warm 1s -window 1s -connectors 2 -tasks 5"
)

program() { # program FOLDER ARGUMENT... builds a program below bench and runs it
  local flags=()
  [ -z "${SMOKE:-}" ] || read -ra flags <<< "${smoke_flags[$1]:-}"
  go build -trimpath -o "bin/bench-$1" "./bench/$1" && "bin/bench-$1" "${@:2}" "${flags[@]}"
}

benchmark() { # benchmark PACKAGE NAME COUNT fails, with all output, if go test fails or measures nothing
  local output count=$3
  [ -z "${SMOKE:-}" ] || count=1
  output=$(go test -trimpath -vet=off -timeout 1h -run '^$' -bench "$2" -benchtime "${count}x" "$1") &&
    grep '^Benchmark' <<< "$output" && return
  echo "$output"
  return 1
}

in_iceberg() { (cd connectors/tableformats && "$@"); }

workers() {
  go build -trimpath -o bin/checker/penstock-connector-checker ./internal/test/e2e/checker && program connect -only "$1"
}

part idle "an idle server" program idle
part sync-matrix "loads of fourteen shapes of tables on several routes, and copies of files, beside DuckDB and apitap" program path -only sync-matrix -rows 2000000 -rounds 1
part sync-far "100 tables with a server that is 20 ms away, beside pg_dump" program path -only sync-far -rounds 1
part sync-kinds "backlogs of several kinds of changes, beside a native subscription" program path -only sync-kinds -rows 200000 -rounds 1
part sync-replica "backlogs between two MySQL servers, beside MySQL's own replica" program path -only sync-replica -rows 600000 -rounds 3
part sync-sizes "the disk space of a key in Iceberg's index, and of a waiting change" program path -only sync-sizes -rows 1000000
part sync-backlog "a backlog between two PostgreSQL servers, beside apitap" program path -only sync-backlog -rounds 3
part sync-mysql "a load by penstock sync --once, beside connectorx" program path -only sync-mysql -rows 3000000 -rounds 3
part sync-postgres "the same, and into PostgreSQL beside pg_dump" program path -only sync-postgres -rows 3000000 -rounds 3
part sync-search "a load into Elasticsearch, beside a bare bulk loop" program path -only sync-search -rounds 3
part sync-topics "Avro topics into Iceberg beside the Iceberg sink" program path -only sync-topics
part sync-events "change events into Apache Kafka beside Debezium, and into a webhook" program path -only sync-events
part sync-redis "a load into Redis, beside a bare loop" program path -only sync-redis -rounds 3
part sync-clickhouse "a load into ClickHouse, beside a bare loop and connectorx" program path -only sync-clickhouse -rounds 3
part sync-mongodb "a load into MongoDB, beside a bare loop" program path -only sync-mongodb -rounds 3
part mongodb "the MongoDB source, beside Debezium and a bare reader" program path -only mongodb
part replicator "beside MirrorMaker 2" program path -only replicator -rows 500000 -rounds 3
part files "CSV from a folder, beside a bare loop" program path -only files -rows 2000000 -rounds 3
part files-sftp "CSV from SFTP, beside a bare loop" program path -only files-sftp -rows 2000000 -rounds 3
part files-s3 "CSV from MinIO, beside a bare loop" program path -only files-s3 -rows 2000000 -rounds 3
part sftp-sink "the SFTP sink, beside a bare loop" program path -only sftp-sink -rows 5000000 -rounds 3
part sync-lakes "loads into Delta Lake and Hudi, beside one into Iceberg" program path -only sync-lakes -rows 3000000 -rounds 3
part sync-queries "queries, freshness and cost of a busy Iceberg table in MinIO" program path -only sync-queries -rows 30000000 -minutes 20
part sync-bucket "the bill, lag and files of many tables or partitions in a slow bucket" program path -only sync-bucket -drop
part sync-state "the state in a slow bucket, beside a local data directory" program path -only sync-state -rows 10000000 -rounds 3
part sync-flink "a table that turns over twice, beside Iceberg's sink for Flink" program path -only sync-flink
part sync-copy "penstock copy, beside the first load of sync and beside dlt" program path -only sync-copy -rows 3000000 -rounds 9
part sync-poll "what a round of polling costs, with and without a cursor" program path -only sync-poll -rows 30000000
part sync-start "a load of one row, and a run with nothing to do" program path -only sync-start -rows 1 -rounds 9
part sync-tables "1,000 small tables, beside a loop in Python" program path -only sync-tables -rows 100000 -rounds 3
part sync-many "10,000 small tables, and a second run with nothing to do" program path -only sync-many -rows 1000000
part sync-lag "the lag of a small table during a load and a resync" program path -only sync-lag -rows 30000000
part sync-readers "8 readers beside 1, over slow connections" program path -only sync-readers -rows 1000000 -rounds 1
part sync-workers "how three workers on Apache Kafka share a load" benchmark ./internal/test/e2e/pipelines ThreeWorkers 1
part sync-changes "a backlog and the latency, beside Debezium with its JDBC sink" program path -only sync-changes -rounds 3
part sync-transactions "whole transactions, beside a native subscription" program path -only sync-transactions -rows 200000 -rounds 3
part sync-verify "penstock verify beside the load, and beside reladiff" program path -only sync-verify -rows 10000000 -rounds 1
part sync-compare "a resync by comparison beside one by a load, under writes" program path -only sync-compare -rows 10000000
part sync-schema "the full schema from MariaDB into PostgreSQL, beside pgloader" program path -only sync-schema -rows 10000000 -rounds 3
part sync-cascades "a backlog with cascading foreign keys, beside one without" program path -only sync-cascades -rows 600000 -rounds 3
part sync-child-keys "what the keys of child rows cost a history" program path -only sync-child-keys -rows 10000000 -rounds 3
part sync-outage "the disk that a load takes while its target is down" program path -only sync-outage -rows 30000000
part sync-vectors "a load with vectors beside a bare loop, and updates of another column" program path -only sync-vectors -rows 100000 -rounds 3
part sync-documents "joined documents beside PGSync, and a change to all of them" program path -only sync-documents -rows 500000 -rounds 1
part sync-rebuild "the lag of a search index while an edited analyzer rebuilds it" program path -only sync-rebuild -rows 200000
part sync-scopes "a dropped partition or a new tenant, beside a whole resync" program path -only sync-scopes -rows 10000000
part sync-tenants "runs, idle CPU and delays with 500 to 5,000 tables" program path -only sync-tenants
part sync-steady "CPU and lag under a steady rate of transactions" program path -only sync-steady
part sync-soak "whether memory, open files and disk space stop growing in two hours" program path -only sync-soak
part sync-server-loads "a load from two servers, beside one from one" program path -only sync-server-loads -rows 2000000 -rounds 3
part sync-servers "memory for each of 16 sources in one table" program path -only sync-servers -rows 1600000
part sync-scale "time, memory and disk as rows, columns and values grow" program path -only sync-scale -rows 30000000
for section in java postgres lake search iceberg debezium; do
  part path-$section "the whole path from a database" program path -only $section
done
ES_JAVA_OPTS="-Xms2g -Xmx2g" part elasticsearch "the sink beside a bare bulk loop; each runs twice, which shows the noise (A/A)" \
  benchmark ./connectors/elasticsearch Documents 300
part clickhouse "the sink alone, beside a bare loop (x-loop: our rate divided by its)" benchmark ./connectors/clickhouse BesideLoop 3
part redis "the sink alone, beside a bare loop (x-loop: our rate divided by its)" benchmark ./connectors/redis BesideLoop 3
part queues "each source and sink alone, beside a bare loop (x-loop: our rate divided by its)" benchmark ./connectors/queues . 3
part http "the sink and the source, each beside a bare loop (x-loop: our rate divided by its)" benchmark ./connectors/http BesideLoop 3
part parquet "the lake's writer beside pyarrow (x-arrow: our time divided by its)" benchmark ./connectors/lake AgainstArrow 3
part delta-hudi "each sink beside a bare loop with the same Parquet writer (x-loop: our rate divided by its)" \
  in_iceberg benchmark ./internal/logsink BesideLoop 3
part jdbc-sink "beside Debezium's (x-debezium: ours divided by its)" benchmark ./connectors/sql/sink AgainstDebezium 1
part jdbc-source "bulk mode beside COPY TO STDOUT through the same driver (x-copy: our rate divided by its)" \
  benchmark ./connectors/sql/source BulkBesideCopy 3
part share-groups "beside Kafka's" benchmark ./broker ShareGroupAgainstKafka 1
part rocketmq "RocketMQ's protocol, beside RocketMQ (ratio: ours divided by its)" benchmark ./internal/test/e2e/rocketmq BesideRocketMQ 3
part rocketmq-classic "RocketMQ's classic client, beside RocketMQ (ratio: ours divided by SYNC_FLUSH)" benchmark ./internal/test/e2e/rocketmq ClassicClient 3
part mqtt "MQTT, beside mosquitto (ratio: ours divided by its)" benchmark ./internal/test/e2e/mqtt BesideMosquitto 3
part mqtt-sessions "a million offline sessions" benchmark ./internal/test/e2e/mqtt MillionSessions 1
part amqp "a durable queue with confirms, beside RabbitMQ" benchmark ./broker/internal/amqp DurableQueue 30000
part bus-match "patterns beside event-ruler (x-ruler: our rate divided by its)" benchmark ./internal/eventbus/pattern BesideRuler 2
part bus-memory "the memory of 100,000 rules" benchmark ./internal/eventbus MemoryOfRules 1
part bus-ingest "durable ingest beside a plain HTTP handler (x-plain: our rate divided by its)" \
  benchmark ./internal/test/e2e/eventbus BesidePlainHandler 5
part registry "the start of the schema registry" program registry
part plugin-wire "host and plugin together, beside a bare go-plugin stream with the same pooled codec" program pluginwire
part transforms "beside the classes of Kafka and Debezium" program transforms
for section in produce client consume latency start queues; do
  part broker-$section "beside Apache Kafka (in brackets: ours divided by theirs; KLITE=/path adds klite)" program broker -only $section
done
part broker-tier "tiered storage on MinIO, beside a broker without it and a bare S3 client" program broker -only tier
for section in tasks source sink; do
  part workers-$section "beside Apache Kafka Connect" workers $section
done

if [ -z "${has_match:-}" ]; then
  echo "no part matches $pattern; -list prints them all" >&2
  exit 2
elif [ ${#failed[@]} -gt 0 ]; then
  echo "failed: ${failed[*]}; make bench continues with the parts that have not finished" >&2
  exit 1
fi
[ -n "$pattern$only_list" ] || rm -r $results
