#!/bin/bash
# deps.sh demo|demo-iceberg|tests|browser|schemathesis|postgres|postgres-versions|opensearch|minio|iceberg|vault|packages   installs what the demo, or the tests, need: Debian packages, and servers by Maven into a cache
# outside the tree: PENSTOCK_CACHE, else /var/cache/penstock for root (servers that run as nobody must reach it), else
# ~/.cache/penstock. Everything comes by package name; nothing is started.
set -euo pipefail
what=${1:?demo or tests}
here=$(cd "$(dirname "$0")/.." && pwd)
own=${XDG_CACHE_HOME:-$HOME/.cache}/penstock
[ "$(id -u)" != 0 ] || own=/var/cache/penstock
cache=${PENSTOCK_CACHE:-$own}

if [ "$what" = schemathesis ]; then
  [ ! -x "$cache/schemathesis/bin/schemathesis" ] || exit 0
  python3 -m venv "$cache/schemathesis"
  exec "$cache/schemathesis/bin/pip" install -q --disable-pip-version-check schemathesis==4.32.5
fi

if [ "$what" = opensearch ]; then
  OS_ONLY_FETCH=1 OS_CACHE="$cache/opensearch" exec bash "$here/internal/testenv/parts/opensearch/start.sh" "$cache/opensearch" 0
fi

if [ "$what" = postgres-versions ]; then # beside the system's own
  fetch=$here/internal/testenv/parts/postgres/fetch.sh
  bash "$fetch" "$cache/postgres/17" trixie 17 postgresql-17-pgvector postgresql-17-postgis-3 postgresql-17-postgis-3-scripts
  exec bash "$fetch" "$cache/postgres/18" sid 18
fi

if [ "$what" = minio ]; then # Debian has no MinIO
  [ ! -x "$cache/minio/bin/minio" ] || exit 0
  if ! command -v micromamba > /dev/null; then
    echo "please install micromamba, which gets MinIO from conda-forge, or put the program at $cache/minio/bin/minio" >&2; exit 1
  fi
  echo "installing MinIO into $cache/minio"
  exec micromamba create -q -y -p "$cache/minio" -c conda-forge minio-server=2025.01.20.14.49.07
fi

if [ "$what" = iceberg ]; then # it needs Maven, which "tests" installs
  [ ! -e "$cache/iceberg/.ok" ] || exit 0
  echo "fetching Apache Iceberg's libraries into $cache/iceberg"
  mvn -q -B -f "$here/internal/testenv/parts/iceberg/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$cache/iceberg/lib"
  exec touch "$cache/iceberg/.ok"
fi

if [ "$what" = vault ]; then # Debian has no Vault
  [ ! -x "$cache/vault/bin/vault" ] || exit 0
  if ! command -v micromamba > /dev/null; then
    echo "please install micromamba, which gets Vault from conda-forge, or put the program at $cache/vault/bin/vault" >&2; exit 1
  fi
  echo "installing Vault into $cache/vault"
  exec micromamba create -q -y -p "$cache/vault" -c conda-forge vault=2.0.1
fi

packages=()
need() { # need COMMAND PACKAGE
  command -v "$1" > /dev/null || [ -x "/usr/sbin/$1" ] || packages+=("$2")
}
if [ "$what" = packages ]; then
  need crun crun
  need umoci umoci
  need lintian lintian
  need systemd-analyze systemd
  need ip iproute2
fi
need mariadbd mariadb-server-core
need mariadb mariadb-client-core
if [ "$what" = tests ]; then
  need kcat kcat
  need logrotate logrotate
  need sqlite3 sqlite3
  need prometheus prometheus
  # Until Debian 12, promtool is a part of that package.
  if apt-cache show promtool > /dev/null 2>&1; then need promtool promtool; fi
  need strace strace
  need javac default-jdk-headless
  need mvn maven
  need unzip unzip
  need curl curl
  need gcc gcc # go test -race
  [ -e /usr/include/pthread.h ] || packages+=(libc6-dev)
  need node nodejs
  need npm npm
fi
if [ "$what" = browser ]; then
  need chromium chromium
  [ -d /usr/share/fonts/truetype/wqy ] || packages+=(fonts-wqy-microhei) # for the pictures in Chinese
fi
if [ "$what" = tests ] || [ "$what" = postgres ]; then
  ls /usr/lib/postgresql/*/bin/initdb > /dev/null 2>&1 || packages+=(postgresql)
fi
if [ "$what" != demo ]; then
  need python3 python3
  python3 -c 'import ensurepip' > /dev/null 2>&1 || packages+=(python3-venv)
fi
if [ ${#packages[@]} -gt 0 ]; then
  sudo=(); [ "$(id -u)" = 0 ] || sudo=(sudo)
  if ! command -v apt-get > /dev/null || { [ ${#sudo[@]} -gt 0 ] && ! command -v sudo > /dev/null; }; then
    echo "please install: ${packages[*]}" >&2; exit 1
  fi
  echo "installing ${packages[*]}"
  "${sudo[@]}" apt-get -qq update
  DEBIAN_FRONTEND=noninteractive "${sudo[@]}" apt-get -qq -y --no-install-recommends install "${packages[@]}" > /dev/null
fi
if [ "$what" = packages ] && [ ! -x "$cache/kubernetes-validate/bin/kubernetes-validate" ]; then
  python3 -m venv "$cache/kubernetes-validate"
  "$cache/kubernetes-validate/bin/pip" install -q --disable-pip-version-check kubernetes-validate==1.37.0
fi
if [ "$what" = packages ] && [ ! -x "$cache/helm/bin/helm" ]; then # Debian has no Helm
  if ! command -v micromamba > /dev/null; then
    echo "please install micromamba, which gets Helm from conda-forge, or put the program at $cache/helm/bin/helm" >&2; exit 1
  fi
  micromamba create -q -y -p "$cache/helm" -c conda-forge kubernetes-helm=4.2.0
fi
duckdb=(duckdb==1.5.5 duckdb-extension-iceberg==1.5.5 duckdb-extension-avro==1.5.5)
if [ "$what" = demo-iceberg ] && ! "$cache/venv/bin/python" -c 'import duckdb_extension_iceberg, pyarrow' 2> /dev/null; then
  echo "installing DuckDB into $cache/venv"
  [ -x "$cache/venv/bin/python" ] || python3 -m venv "$cache/venv"
  "$cache/venv/bin/pip" install -q --disable-pip-version-check pyarrow==26.0.1 "${duckdb[@]}"
fi
[ "$what" = tests ] || exit 0

mkdir -p "$cache"
if [ ! -e "$cache/kafka/.ok" ]; then
  echo "fetching Apache Kafka's clients and tools into $cache/kafka"
  mkdir -p "$cache/kafka"
  mvn -q -B -f "$here/internal/testenv/parts/kafka/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$cache/kafka/lib"
  touch "$cache/kafka/.ok"
fi
if ! ls "$cache"/elasticsearch/elasticsearch-*/.ok > /dev/null 2>&1; then
  echo "fetching Elasticsearch into $cache/elasticsearch"
  ES_ONLY_FETCH=1 ES_CACHE="$cache/elasticsearch" bash "$here/internal/testenv/parts/elasticsearch/start.sh" "$cache/elasticsearch" 0
fi
for flavor in mysql mariadb; do
  bash "$here/internal/testenv/parts/debezium/fetch.sh" "$cache" $flavor > /dev/null
done
"$here/connectors/java/fetch-libraries.sh" "$cache/java-libraries"
# What the tests need of Python: pyarrow reads what the lake connector wrote; the others are Kafka clients and their codecs.
python=(pyarrow==26.0.1 "confluent-kafka[schemaregistry,avro,json,protobuf]==2.16.1" kafka-python==3.0.12 cramjam==2.14.0 python-snappy==0.7.3 lz4==4.4.5 zstandard==0.25.0)
python+=("pyiceberg[sql-sqlite]==0.12.0" "${duckdb[@]}") # they read what the Iceberg connector wrote
mapfile -t -O ${#python[@]} python < "$here/examples/plugin-python/requirements.txt" # and what the plugin in Python needs
if [ "$(cat "$cache/venv/.has" 2> /dev/null)" != "${python[*]}" ]; then
  echo "installing ${python[*]} into $cache/venv"
  [ -x "$cache/venv/bin/python" ] || python3 -m venv "$cache/venv"
  "$cache/venv/bin/pip" install -q --disable-pip-version-check "${python[@]}"
  echo "${python[*]}" > "$cache/venv/.has"
fi
# Of JavaScript they need a Kafka client and a client for schema registries.
javascript=(kafkajs@2.2.4 @kafkajs/confluent-schema-registry@4.1.0)
if [ "$(cat "$cache/javascript/.has" 2> /dev/null)" != "${javascript[*]}" ]; then
  echo "installing ${javascript[*]} into $cache/javascript"
  mkdir -p "$cache/javascript"
  npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$cache/javascript" "${javascript[@]}"
  echo "${javascript[*]}" > "$cache/javascript/.has"
fi
