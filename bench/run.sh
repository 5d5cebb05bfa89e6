#!/bin/bash
# make bench: each program prints its own lines; figures compare only inside one run.
set -euo pipefail
cd "$(dirname "$0")/.."
echo "machine: $(nproc) cores, $(awk '/MemTotal/{printf "%.0f GiB", $2/1048576}' /proc/meminfo), load $(cut -d' ' -f1 /proc/loadavg), $(go version | cut -d' ' -f3)"
echo; echo "== idle server"
CGO_ENABLED=0 go run ./bench/idle
echo; echo "== whole path: MySQL through the broker into Parquet files and into Elasticsearch"
CGO_ENABLED=0 go build -trimpath -o bin/bench-path ./bench/path
bin/bench-path
echo; echo "== the Elasticsearch sink, against a bare bulk loop with the same documents; each runs twice, which shows the noise (A/A)"
ES_JAVA_OPTS="-Xms2g -Xmx2g" CGO_ENABLED=0 go test -run '^$' -bench Documents -benchtime 300x ./connectors/elasticsearch | grep '^Benchmark'
echo; echo "== the lake's Parquet writer, against pyarrow on the same rows (x-arrow: our time divided by its)"
CGO_ENABLED=0 go test -run '^$' -bench AgainstArrow -benchtime 3x ./connectors/lake | grep '^Benchmark'
echo; echo "== the JDBC sink, beside Debezium's (x-debezium: ours divided by its)"
CGO_ENABLED=0 go test -trimpath -run '^$' -bench AgainstDebezium -benchtime 1x ./connectors/jdbc/sink | grep '^Benchmark'
echo; echo "== the JDBC source in bulk mode, beside COPY TO STDOUT through the same driver (x-copy: our rate divided by its)"
CGO_ENABLED=0 go test -trimpath -run '^$' -bench BulkBesideCopy -benchtime 3x ./connectors/jdbc/source | grep '^Benchmark'
echo; echo "== share groups, beside Kafka's"
CGO_ENABLED=0 go test -trimpath -run '^$' -bench ShareGroupAgainstKafka -benchtime 1x ./broker | grep '^Benchmark'
echo; echo "== start of the schema registry"
CGO_ENABLED=0 go run -trimpath ./bench/registry
echo; echo "== plugin wire: host and plugin together, against a bare go-plugin bytes stream with the same pooled codec"
CGO_ENABLED=0 go run ./bench/pluginwire
echo; echo "== transforms, beside the classes of Kafka and Debezium"
CGO_ENABLED=0 go run -trimpath ./bench/transforms
echo; echo "== broker, beside Apache Kafka with the same clients (KLITE=/path adds klite; figures in brackets: ours divided by theirs)"
CGO_ENABLED=0 go build -o bin/bench-broker ./bench/broker
bin/bench-broker
echo; echo "== workers: many tasks, failover, flows, against Apache Kafka Connect"
CGO_ENABLED=0 go build -trimpath -o bin/checker/penstock-connector-checker ./internal/e2e/checker
CGO_ENABLED=0 go build -o bin/bench-connect ./bench/connect
bin/bench-connect
