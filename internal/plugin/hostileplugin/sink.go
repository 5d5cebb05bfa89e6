package main

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// Sink opens a task, sends the message that its mode names, and waits for the end of the stream.
func (connectorServer) Sink(stream connectpb.Connector_SinkServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	mode := first.GetOpen().GetConfig().GetValues()["mode"]
	newMessage, isKnown := sinkModes[mode]
	if !isKnown {
		return status.Errorf(codes.InvalidArgument, "no mode %q", mode)
	}

	err = stream.Send(&connectpb.FromSink{Msg: &connectpb.FromSink_Opened{Opened: &connectpb.Done{}}})
	if err == nil {
		err = stream.Send(newMessage())
	}
	for err == nil {
		_, err = stream.Recv()
	}
	return err
}

// sinkModes returns a message that no plugin should send, by the name of the mode.
var sinkModes = map[string]func() *connectpb.FromSink{
	"a slot that is not its own": func() *connectpb.FromSink {
		return creditMessage(&connectpb.Credit{Slots: []uint32{1 << 31}})
	},
	"endless credit": func() *connectpb.FromSink {
		return creditMessage(&connectpb.Credit{Bytes: 1 << 63})
	},
	"millions of offsets": func() *connectpb.FromSink {
		partitions := make([]*connectpb.PartitionOffset, 1_000_000)
		for i := range partitions {
			partitions[i] = &connectpb.PartitionOffset{}
		}
		return &connectpb.FromSink{Msg: &connectpb.FromSink_Durable{
			Durable: &connectpb.Offsets{Partitions: partitions},
		}}
	},
}

func creditMessage(credit *connectpb.Credit) *connectpb.FromSink {
	return &connectpb.FromSink{Msg: &connectpb.FromSink_Credit{Credit: credit}}
}
