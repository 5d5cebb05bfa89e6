// Command plugin is the connector plugin penstock-connector-redis: the sink and the stream source for Redis and Valkey.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/redis"
)

func main() { serve.Main(redis.Sink, redis.StreamSource) }
