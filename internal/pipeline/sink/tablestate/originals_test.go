package tablestate

import (
	"reflect"
	"slices"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/test/golden"
)

func TestTheStateOfVersion8(t *testing.T) {
	s := State{Version: 8, Owner: "shop/lake", Mode: "mirror", Topic: "shop.users", Generation: 1}
	s.Originals = Originals{AreKept: true, IsNeeded: true}
	s.NoteLostValue(shapes.Column{ID: 2, Name: "born"})

	data, err := Encode(s)
	if err != nil {
		t.Fatal(err)
	}
	golden.Compare(t, "state-v8.json", data)

	if read, err := Decode(data); err != nil || !reflect.DeepEqual(read, s) {
		t.Errorf("it is read as %+v: %v", read, err)
	}
}

func TestALoadForgetsTheLostValuesThatItHasNotMet(t *testing.T) {
	born, paid := shapes.Column{ID: 2, Name: "born"}, shapes.Column{ID: 3, Name: "paid"}
	s := State{Generation: 1}
	s.NoteLostValue(born)
	s.NoteLostValue(paid)
	stored := s

	s.Generation++
	s.NoteLostValue(born)
	s.ForgetEarlierLostValues()

	if !slices.Equal(s.Originals.Names(), []string{"born"}) || len(stored.Originals.Names()) != 2 {
		t.Errorf("the state has %v, and its copy %v", s.Originals, stored.Originals)
	}
}
