#!/bin/bash
# start.sh DIR PORT   start a real OpenSearch on 127.0.0.1:PORT, with everything under DIR.
# This process becomes the server, and SIGTERM stops it. The server comes from conda-forge and its plugin for vectors
# from Maven, once, into OS_CACHE. With OS_ONLY_FETCH set, the script ends after that.
# User nobody must be able to search both folders.
# OS_VERSION chooses another version, and OS_JAVA_HOME the Java for it: 17 for OpenSearch 2, and 21 or later for OpenSearch 3.
set -euo pipefail
DIR=$(mkdir -p "$1" && cd "$1" && pwd)
PORT=$2
VERSION=${OS_VERSION:-2.19.1}
JAVA=${OS_JAVA_HOME:-$(dirname "$(dirname "$(readlink -f "$(command -v java)")")")}
CACHE=$(mkdir -p "$OS_CACHE" && cd "$OS_CACHE" && pwd)
PREFIX=$CACHE/conda-$VERSION
SERVER=$PREFIX/libexec/opensearch

exec 9> "$CACHE/.lock"
flock 9
if [ ! -e "$SERVER/.ok" ]; then
  command -v micromamba > /dev/null || { echo "please install micromamba, which gets OpenSearch from conda-forge" >&2 && exit 1; }
  rm -rf "$PREFIX"
  micromamba create -q -y --no-deps -p "$PREFIX" -c conda-forge "opensearch=$VERSION"
  mvn -q -B -Dstyle.color=never org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy \
    -Dartifact="org.opensearch.plugin:opensearch-knn:$VERSION.0:zip" -DoutputDirectory="$CACHE/zip"
  mkdir -p "$SERVER/plugins" "$SERVER/logs"
  unzip -q "$CACHE/zip/opensearch-knn-$VERSION.0.zip" -d "$SERVER/plugins/opensearch-knn"
  rm -r "$CACHE/zip"
  touch "$SERVER/.ok"
fi
exec 9>&-
[ -z "${OS_ONLY_FETCH:-}" ] || exit 0

mkdir -p "$DIR/data" "$DIR/logs" "$DIR/tmp"
cp -r "$SERVER/config" "$DIR/config"
sed -i '/-Xlog:gc/d; /HeapDump/d; /ErrorFile/d' "$DIR/config/jvm.options"
cat > "$DIR/config/opensearch.yml" << END
discovery.type: single-node
node.attr.zone: a
http.host: 127.0.0.1
http.port: $PORT
transport.host: 127.0.0.1
transport.port: 0
path.data: $DIR/data
path.logs: $DIR/logs
cluster.routing.allocation.disk.threshold_enabled: false
node.processors: 2
END

RUN=()
if [ "$(id -u)" = 0 ]; then # OpenSearch refuses to run as root
  chown -R nobody "$DIR/data" "$DIR/logs" "$DIR/tmp" "$DIR/config"
  RUN=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
fi
cd "$DIR"
exec "${RUN[@]}" env -i PATH=/usr/bin:/bin HOME="$DIR/tmp" HOSTNAME=localhost \
  OPENSEARCH_JAVA_HOME="$JAVA" OPENSEARCH_PATH_CONF="$DIR/config" OPENSEARCH_TMPDIR="$DIR/tmp" \
  OPENSEARCH_JAVA_OPTS="-Xms512m -Xmx512m -XX:-UseG1GC -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-AlwaysPreTouch" \
  "$SERVER/bin/opensearch"
