#!/bin/bash
# run.sh INSTALLATION FOLDER PORT server runs RocketMQ's proxy on the port, its broker on the next, and its name server two further. They
# open further ports on all interfaces, so this needs a network namespace of its own.
# run.sh INSTALLATION FOLDER PORT classic runs a name server on the port, and a broker three further with the settings in
# FOLDER/classic.conf.
# run.sh INSTALLATION FOLDER PORT admin COMMAND ARGUMENT... runs mqadmin for that server.
set -euo pipefail
installation=$1 folder=$2 port=$3 command=$4
shift 4

nameserver_port=$((port + 3))
[ ! -e "$folder/classic.conf" ] || nameserver_port=$port
export ROCKETMQ_HOME=$folder NAMESRV_ADDR=127.0.0.1:$nameserver_port
java=(java -cp "$installation/lib/*" -Duser.home="$folder" -Drocketmq.home.dir="$folder" -XX:+UseSerialGC
  --add-exports java.base/jdk.internal.ref=ALL-UNNAMED --add-opens=java.base/{sun.nio.ch,java.nio,jdk.internal.ref}=ALL-UNNAMED)
[ "$command" != admin ] || exec "${java[@]}" -XX:TieredStopAtLevel=1 org.apache.rocketmq.tools.command.MQAdminStartup "$@"

printf '%s\n' bindAddress=127.0.0.1 listenPort=$nameserver_port > "$folder/namesrv.conf"
printf '%s\n' brokerClusterName=DefaultCluster brokerName=broker-a brokerIP1=127.0.0.1 \
  namesrvAddr="$NAMESRV_ADDR" storePathRootDir="$folder/store" mappedFileSizeCommitLog=134217728 diskMaxUsedSpaceRatio=95 \
  > "$folder/broker.conf"
cat > "$folder/proxy.json" << END
{"rocketMQClusterName": "DefaultCluster", "namesrvAddr": "$NAMESRV_ADDR", "grpcServerPort": $port,
 "topicRouteServiceCacheRefreshSeconds": 1}
END

"${java[@]}" -Xmx256m -XX:TieredStopAtLevel=1 org.apache.rocketmq.namesrv.NamesrvStartup -c "$folder/namesrv.conf" &
until (: < "/dev/tcp/127.0.0.1/$nameserver_port") 2> /dev/null; do sleep 0.2; done

if [ "$command" = classic ]; then
  printf '%s\n' listenPort=$((port + 3)) haListenPort=$((port + 4)) | cat - "$folder/classic.conf" >> "$folder/broker.conf"
  exec "${java[@]}" -Xms512m -Xmx1g org.apache.rocketmq.broker.BrokerStartup -c "$folder/broker.conf"
fi
printf '%s\n' listenPort=$((port + 1)) enablePropertyFilter=true recallMessageEnable=true enableMixedMessageType=true \
  >> "$folder/broker.conf"
exec "${java[@]}" -Xms512m -Xmx1g org.apache.rocketmq.proxy.ProxyStartup --proxyMode local -bc "$folder/broker.conf" -pc "$folder/proxy.json"
