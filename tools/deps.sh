#!/bin/bash
# deps.sh NEED installs what the demo or a test needs. The functions whose names begin with need_ list the choices.
#
# Debian packages go into the system, and everything else into a cache outside the tree: PENSTOCK_CACHE, else
# /var/cache/penstock for root (servers that run as nobody must reach it), else ~/.cache/penstock. No service is left running.
set -euo pipefail
here=$(cd "$(dirname "$0")/.." && pwd)
parts=$here/internal/test/testenv/parts
own=${XDG_CACHE_HOME:-$HOME/.cache}/penstock
[ "$(id -u)" != 0 ] || own=/var/cache/penstock
cache=${PENSTOCK_CACHE:-$own}
PATH=$PATH:/usr/sbin:$cache/debian/usr/bin:$cache/debian/usr/sbin # as testenv.Lookup searches
sudo=()
[ "$(id -u)" = 0 ] || sudo=(sudo)

has() { command -v "$1" > /dev/null; }

locked() { # locked NAME COMMAND... waits until no other call holds that lock; the tests of several packages may need things at once
  local lock=$cache/.$1.lock
  shift
  (
    ! has flock || flock 9
    "$@" 9>&-
  ) 9> "$lock"
}

update_apt() { # update_apt PACKAGE...
  if ! has apt-get || { [ ${#sudo[@]} -gt 0 ] && ! has sudo; }; then
    echo "please install: $*" >&2
    exit 1
  fi
  [ -n "${is_apt_updated:-}" ] || locked apt "${sudo[@]}" apt-get -qq update
  is_apt_updated=1
}

install_packages() { # install_packages PACKAGE...
  [ $# -gt 0 ] || return 0
  update_apt "$@"
  echo "installing $*"
  locked apt "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends install "$@" > /dev/null
}

install_commands() { # install_commands COMMAND:PACKAGE... installs the packages whose commands are missing
  local pair missing=()
  for pair in "$@"; do
    has "${pair%%:*}" || missing+=("${pair#*:}")
  done
  install_packages ${missing[@]+"${missing[@]}"}
}

unpack_package() { # unpack_package PACKAGE puts a package into the cache, since its installation would start a service
  update_apt "$1"
  echo "unpacking $1 into $cache/debian"
  local folder
  folder=$(mktemp -d)
  (cd "$folder" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$1" && dpkg-deb -x ./*.deb "$cache/debian")
  rm -r "$folder"
}

install_conda() { # install_conda COMMAND PACKAGE [FOLDER], for programs that Debian lacks
  local folder=$cache/${3:-$1}
  [ ! -x "$folder/bin/$1" ] || return 0
  if ! has micromamba; then
    echo "please install micromamba, which gets $1 from conda-forge, or put the program at $folder/bin/$1" >&2
    exit 1
  fi
  echo "installing $2 into $folder"
  micromamba create -q -y -p "$folder" -c conda-forge "$2"
}

install_from_suite() { # install_from_suite FOLDER SUITE 'PACKAGE...' PROGRAM..., for versions that this Debian lacks
  local folder=$cache/$1 suite=$2 packages=$3
  shift 3
  [ ! -e "$folder/.ok" ] || return 0

  echo "fetching $packages into $folder"
  source "$parts/debian.sh"
  unpack_suite "$folder" "$suite" $packages
  wrap_programs "$folder" "${@/#/$folder/}"
  touch "$folder/.ok"
}

install_python() { # install_python FOLDER REQUIREMENT... installs into a virtual environment in the cache
  local venv=$cache/$1
  shift
  ! grep -qsxF -- "$*" "$venv/.has" || return 0
  install_commands python3:python3
  local python
  python=python$(< "$here/.python-version")
  has "$python" || python=python3
  "$python" -c 'import ensurepip' > /dev/null 2>&1 || install_packages python3-venv

  echo "installing $* into $venv"
  [ -x "$venv/bin/python" ] || "$python" -m venv "$venv"
  "$venv/bin/pip" install -q --disable-pip-version-check "$@"
  echo "$*" >> "$venv/.has"
}

install_javascript() { # install_javascript FOLDER PACKAGE... installs into a folder of the cache
  local folder=$cache/$1
  shift
  ! grep -qsxF -- "$*" "$folder/.has" || return 0
  install_commands node:nodejs npm:npm

  echo "installing $* into $folder"
  mkdir -p "$folder"
  npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$folder" "$@"
  echo "$*" > "$folder/.has"
}

install_jars() { # install_jars NAME fetches what parts/NAME/pom.xml lists
  install_commands javac:default-jdk-headless mvn:maven
  bash "$parts/jars.sh" "$cache" "$1"
}

pyarrow=pyarrow==27.0.0
duckdb=(duckdb==2.0.0 duckdb-extension-iceberg==2.0.0 duckdb-extension-avro==2.0.0) # an extension fits only its own version

need_demo() { install_commands mariadbd:mariadb-server-core mariadb:mariadb-client-core; }

need_demo_iceberg() {
  need_demo
  install_python venv $pyarrow "${duckdb[@]}"
}

need_quick_tests() { # what make test needs
  need_demo
  need_postgres
  install_commands kcat:kcat sqlite3:sqlite3 strace:strace curl:curl
  install_python venv $pyarrow "pyiceberg[sql-sqlite]==0.12.0" "${duckdb[@]}" # they read what the lakes have written
}

need_tests() { # what many tests need; make deps installs it
  need_quick_tests
  need_pg_repack # with PostgreSQL, which this package may upgrade. That would break the servers of running tests.
  need_redis
  install_commands javac:default-jdk-headless mvn:maven unzip:unzip node:nodejs npm:npm gcc:gcc
  [ -e /usr/include/pthread.h ] || install_packages libc6-dev # with gcc, for go test -race

  install_jars kafka
  if ! ls "$cache"/elasticsearch/elasticsearch-*/.ok > /dev/null 2>&1; then
    echo "fetching Elasticsearch into $cache/elasticsearch"
    ES_ONLY_FETCH=1 ES_CACHE="$cache/elasticsearch" bash "$parts/elasticsearch/start.sh" "$cache/elasticsearch" 0
  fi
  for flavor in mysql mariadb; do
    bash "$parts/debezium/fetch.sh" "$cache" $flavor > /dev/null
  done
  "$here/connectors/java/fetch-libraries.sh" "$cache/java-libraries"

  # These are Kafka clients and their codecs.
  local python=("confluent-kafka[schemaregistry,avro,json,protobuf]==2.16.2" kafka-python==3.0.13 cramjam==2.16.0
    python-snappy==0.7.3 lz4==4.4.5 zstandard==0.26.0)
  mapfile -t -O ${#python[@]} python < "$here/examples/plugin-python/requirements.txt"
  install_python venv "${python[@]}"

  install_javascript javascript kafkajs@2.2.4 @kafkajs/confluent-schema-registry@4.1.0
}

need_postgres() {
  ! ls /usr/lib/postgresql/*/bin/initdb > /dev/null 2>&1 || return 0

  # Debian would create a cluster and start it. The setting that prevents this is there only during the installation.
  local setting=/etc/postgresql-common/createcluster.d/penstock.conf
  install_packages postgresql-common
  "${sudo[@]}" mkdir -p "$(dirname $setting)"
  echo 'create_main_cluster = false' | "${sudo[@]}" tee $setting > /dev/null
  install_packages postgresql
  "${sudo[@]}" rm $setting
}

need_postgres_versions() { # beside the system's own
  bash "$parts/postgres/fetch.sh" "$cache/postgres/17" trixie 17 \
    postgresql-17-pgvector postgresql-17-postgis-3 postgresql-17-postgis-3-scripts
  bash "$parts/postgres/fetch.sh" "$cache/postgres/18" sid 18
}

need_timescaledb() { bash "$parts/postgres/fetch.sh" "$cache/timescaledb" trixie 17 postgresql-17-timescaledb; }

need_mysql_5_7() { install_conda mysqld mysql=5.7.20 mysql-5.7; }
need_mysql_8_0() { install_conda mysqld mysql-server=8.0.33 mysql-8.0; }
need_mysql_8_4() { install_conda mysqld mysql-server=8.4.2 mysql-8.4; }
need_postgres_13() { install_conda initdb postgresql=13 postgres/13; }
need_postgres_14() { install_conda initdb postgresql=14 postgres/14; }
need_postgres_15() { [ -x /usr/lib/postgresql/15/bin/initdb ] || install_conda initdb postgresql=15 postgres/15; }
need_postgres_16() { install_conda initdb postgresql=16 postgres/16; }
need_postgres_17() { need_postgres_versions; }
need_postgres_18() { need_postgres_versions; }

need_mariadb_11() {
  install_from_suite mariadb-11 trixie 'mariadb-server-core mariadb-client-core' \
    usr/sbin/mariadbd usr/bin/{mariadb,my_print_defaults,resolveip}
}

need_pgbouncer() { install_from_suite pgbouncer trixie pgbouncer usr/sbin/pgbouncer; } # replication needs 1.23

need_pg_repack() { # for the system's newest PostgreSQL
  need_postgres
  local servers=(/usr/lib/postgresql/*/bin/initdb)
  local bin=${servers[-1]%/initdb}
  [ -x "$bin/pg_repack" ] || install_packages "postgresql-$(basename "${bin%/bin}")-repack"
}

need_dbt() { # dbt 1.12 needs a parser that is not on PyPI itself, and 1.11 pins a mashumaro that fails on Python 3.14
  install_python dbt dbt-core==1.11.17 dbt-postgres==1.11.0
  install_python dbt --no-deps mashumaro==3.17
}
need_wagtail() { install_python wagtail wagtail==8.1.1 django==6.1.4 pymysql==1.2.4 "psycopg[binary]==3.3.11"; }
need_pgloader() { install_commands pgloader:pgloader; }
need_percona_toolkit() { install_commands pt-online-schema-change:percona-toolkit; }

need_prometheus() {
  has prometheus || unpack_package prometheus
  has promtool || unpack_package promtool # until Debian 12 it is a part of the first package
}

need_logrotate() {
  ! has logrotate || return 0
  install_packages libpopt0
  unpack_package logrotate
}

need_browser() {
  install_commands chromium:chromium
  [ -d /usr/share/fonts/truetype/wqy ] || install_packages fonts-wqy-microhei # for the pictures in Chinese
}

need_packages() { # what checks the Debian package, the container image and the Helm chart
  need_demo
  install_commands crun:crun umoci:umoci lintian:lintian systemd-analyze:systemd ip:iproute2
  install_python kubernetes-validate kubernetes-validate==1.37.0
  install_conda helm kubernetes-helm=4.2.0
}

need_kubernetes() { # an API server for the Helm chart, and what its pods talk to
  need_packages
  install_conda kube-apiserver kubernetes-server=1.34.3
  install_conda kubectl kubernetes-client=1.34.3
  install_conda etcd etcd=3.4.16
}

need_qemu() { install_commands qemu-aarch64:qemu-user; }

need_chdb() { install_python chdb --no-deps chdb==4.6.0 chdb-core==26.12.0; } # the others are for data frames

need_clickhouse() {
  ! has clickhouse-server || return 0
  install_packages clickhouse-common
  unpack_package clickhouse-server
}

need_seekdb() {
  install_commands ip:iproute2
  install_python seekdb --no-deps pylibseekdb==1.4.1.post3
}

need_embedding_model() { # the example's server downloads the model itself
  local python
  mapfile -t python < "$here/examples/embeddings/requirements.txt"
  install_python embeddings "${python[@]}"
}

need_java_17() { # for programs that don't run on a newer Java; testenv.Java17 returns the folder
  [ ! -x "$cache/java-17/bin/java" ] || return 0

  local debian=(/usr/lib/jvm/java-17-openjdk-*/bin/java)
  if [ -x "${debian[0]}" ]; then
    ln -sfn "${debian[0]%/bin/java}" "$cache/java-17"
  else
    install_conda java openjdk=17 openjdk-17
    ln -sfn openjdk-17/lib/jvm "$cache/java-17"
  fi
}

need_event_ruler() { install_jars event-ruler; }

need_cloudevents() {
  install_python cloudevents/venv cloudevents==2.2.0 standardwebhooks==1.4.2
  install_javascript cloudevents cloudevents@10.0.0
}

need_spark() {
  install_jars spark
  install_python pyspark pyspark==3.5.6
}

need_spark_lakes() {
  need_spark
  install_jars spark-lakes
}

need_spark_4() {
  install_jars spark-4
  install_python spark-4/venv pyspark==4.0.1
}

need_trino() { install_conda trino-server trino-server=434 trino; }

need_opensearch() { OS_ONLY_FETCH=1 OS_CACHE="$cache/opensearch" bash "$parts/opensearch/start.sh" "$cache/opensearch" 0; }
need_schemathesis() { install_python schemathesis schemathesis==4.32.5; }
need_redis() { install_commands redis-check-rdb:redis-tools; } # the server is in the program that checks its files
need_valkey() { install_conda valkey-server valkey-server=9.1.0 valkey; }
need_mongodb() { install_conda mongod mongodb=8.0.23 mongodb; }
need_meilisearch() { install_conda meilisearch meilisearch=1.5.1; }
need_pgsync() {
  install_python pgsync pgsync==7.3.0
  need_redis
}
need_nats() { has nats-server || unpack_package nats-server; }
need_mosquitto() { install_from_suite mosquitto trixie mosquitto usr/sbin/mosquitto; }
need_mqtt_clients() {
  install_from_suite mosquitto-clients trixie mosquitto-clients usr/bin/mosquitto_pub usr/bin/mosquitto_sub
  install_python mqtt-clients/venv paho-mqtt==2.2.0
  install_javascript mqtt-clients mqtt@5.18.1
}
need_amqp_clients() {
  install_jars amqp-clients
  install_python amqp-clients/venv pika==1.5.2 celery==5.7.0
}
need_rabbitmq() { install_conda rabbitmq-server rabbitmq-server=4.2.5 rabbitmq; }
need_rocketmq() {
  install_commands ip:iproute2
  install_jars rocketmq
}
need_rocketmq_clients() {
  install_jars rocketmq-clients
  install_python rocketmq-clients/venv rocketmq-python-client==5.1.2
  go -C "$here/examples/rocketmq" mod download # a test in a network namespace could not
  install_javascript rocketmq-clients rocketmq-client-nodejs@1.0.8
}
need_rocketmq_classic() {
  locked rocketmq need_rocketmq
  install_jars rocketmq-4
  install_jars rocketmq-spring
  go -C "$here/examples/rocketmq" mod download
}
need_artemis() {
  [ ! -e "$cache/artemis/.ok" ] || return 0
  install_commands javac:default-jdk-headless mvn:maven
  echo "fetching Artemis into $cache/artemis"
  mkdir -p "$cache/artemis"
  (cd "$cache/artemis" && mvn -q -B dependency:unpack -Dartifact=org.apache.activemq:apache-artemis:2.40.0:zip:bin -DoutputDirectory=.)
  touch "$cache/artemis/.ok"
}
need_iceberg() { install_jars iceberg; }
need_flink() { install_jars flink; }
need_streams() { install_jars streams; }
need_lake_readers() { install_python venv deltalake==1.8.0 hudi==0.5.0; }
need_duckdb_s3() { install_python venv duckdb-extension-httpfs==2.0.0; }
need_load_peers() { # DuckDB's extensions for TPC-H and Excel have no later version
  install_python load-peers $pyarrow apitap==0.63.0 duckdb==1.5.5 duckdb-extension-{postgres-scanner,sqlite-scanner,tpch,excel}==1.5.5
}
need_minio() { install_conda minio minio-server=2025.01.20.14.49.07; }
need_azurite() {
  install_javascript azurite azurite@3.38.0 @azure/storage-blob@12
}
need_fake_gcs_server() {
  [ -x "$cache/fake-gcs-server/bin/fake-gcs-server" ] ||
    GOBIN="$cache/fake-gcs-server/bin" go install github.com/fsouza/fake-gcs-server@v1.56.1
}
need_sshd() {
  ! has sshd || return 0
  install_packages libwrap0
  unpack_package openssh-server
}
need_vault() { install_conda vault vault=2.0.1; }

name=${1:-}
name=${name//./-} # as in mysql-8.4
if ! declare -F "need_${name//-/_}" > /dev/null; then
  echo "usage: $0 $(declare -F | sed -n 's/.* need_//p' | tr _ - | paste -sd '|' -)" >&2
  exit 2
fi

mkdir -p "$cache"
locked "$name" "need_${name//-/_}"
