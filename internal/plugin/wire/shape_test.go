package wire

import (
	"reflect"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestShapeTravelsWithTheConfiguration(t *testing.T) {
	full := connectapi.RecordShape{
		Unwrapped:           connectapi.AllRecords,
		Markers:             &connectapi.DeleteMarkers{Deleted: "a", Operation: "b"},
		TombstonesDroppedBy: connectapi.Dropper{Transform: "c", Setting: "d"},
		DeletesDroppedBy:    connectapi.Dropper{Transform: "e"},
		MayDrop:             true,
		MayFilter:           true,
		Schemaless:          true,
		Topics: []connectapi.TopicRule{
			{Action: connectapi.RenameTopic, If: "f", Negate: true, Pattern: "g", Replacement: "h"},
		},
	}

	for _, want := range []connectapi.RecordShape{{}, {Markers: &connectapi.DeleteMarkers{}}, full} {
		config := EncodeConfig(connectapi.WithShape(t.Context(), want), "c", nil)
		if got := connectapi.ShapeOf(WithShapeOf(t.Context(), config)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
