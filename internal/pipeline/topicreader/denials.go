package topicreader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A deleted topic gets no more messages, so its table is up to date. A topic that the pipeline may no longer read does
// get messages. Its table is paused, since a barrier would say that the table has them.

var errDenied = errors.New("the pipeline may no longer read the topic")

// findDenials notes which inputs are denied. A cluster leaves such topics out of its list, and says why only if a
// request names them.
func (k *Task) findDenials(ctx context.Context, listed kadm.TopicDetails) error {
	request := kmsg.NewPtrMetadataRequest()
	for topic, in := range k.inputs {
		switch in.isDenied = false; {
		case !k.Spec.Selects(k.Settings.Patterns, topic):
		case listed.Has(topic):
			in.isDenied = !k.MayRead(topic)
		default:
			request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
		}
	}
	if len(request.Topics) == 0 {
		return nil
	}

	response, err := request.RequestWith(ctx, k.client)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		if t.Topic != nil && k.inputs[*t.Topic] != nil {
			k.inputs[*t.Topic].isDenied = t.ErrorCode == kerr.TopicAuthorizationFailed.Code
		}
	}
	return nil
}

// followDenials keeps the stream paused for as long as one of its topics is denied.
func (s *stream) followDenials() {
	switch i := slices.IndexFunc(s.inputs, func(in *input) bool { return in.isDenied }); {
	case i >= 0 && s.obstacle == nil:
		s.pause(fmt.Errorf("%w %s. Grant the ACL read on it, or leave it out of the source's URL",
			errDenied, s.inputs[i].table.Topic))
	case i < 0 && errors.Is(s.obstacle, errDenied):
		s.resume()
	}
}
