package convert

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/protorow"
)

// A record can have more than its schema in Kafka Connect holds. The converters of Kafka Connect and Confluent leave that out.
// Ours fail, unless one of these settings says what to do.

var undeclaredKey = connectapi.ConfigKey{
	Name:       "undeclared.members",
	Type:       connectapi.StringConfig,
	Default:    new("fail"),
	OneOf:      []string{"fail", "drop"},
	Importance: connectapi.Low,
	Doc:        "What a sink does with a member of an object that its schema does not declare. Penstock's own setting.",
}

func refusesUndeclared(options Options, cfg map[string]any) bool {
	return !options.isLenient && !strings.EqualFold(cfg[undeclaredKey.Name].(string), "drop")
}

// explainLoss adds the remedies to the error for an undeclared member. It returns other errors, and nil, as they are.
func explainLoss(err error) error {
	if _, isUndeclared := errors.AsType[*jsonvalue.UndeclaredError](err); !isUndeclared {
		return err
	}
	return fmt.Errorf("%w. To keep it, declare it, or read the records without their schema, by JsonConverter with "+
		"schemas.enable=false. To leave it out, set the converter's %s=drop", err, undeclaredKey.Name)
}

var timePrecisionKey = connectapi.ConfigKey{
	Name:       protorow.TimesKey,
	Type:       connectapi.StringConfig,
	Default:    new("exact"),
	OneOf:      []string{"exact", "nanoseconds", "milliseconds"},
	Importance: connectapi.Low,
	Doc: "How a sink reads Timestamp and TimeOfDay. With exact they are milliseconds, and a finer time is an error. With " +
		"milliseconds it is cut. With nanoseconds they are Debezium's NanoTimestamp and NanoTime. Penstock's own setting.",
}

func timesOf(options Options, cfg map[string]any) protorow.Times {
	switch precision := strings.ToLower(cfg[timePrecisionKey.Name].(string)); {
	case precision == "nanoseconds":
		return protorow.Nanoseconds
	case precision == "milliseconds", options.isLenient:
		return protorow.CutMilliseconds
	}
	return protorow.ExactMilliseconds
}
