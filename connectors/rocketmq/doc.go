// Package rocketmq has a source and a sink for RocketMQ 5, which they reach through its gRPC proxy. Keys, tags, message
// groups and properties survive the way from the source to the sink. Acknowledgements, confirms and reconnects are
// those of connect-api/queue.
//
//	connection.go  the settings of both
//	source.go      the source, which polls each broker of each topic; consumer.go makes its records and acknowledges
//	sink.go        the sink, which makes messages; lanes.go sends them, those of one message group one after the other
package rocketmq
