package serve

import (
	"reflect"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestTaskLearnsTheLastDurablePositionOfEachPartition(t *testing.T) {
	var a ackTracker
	a.init()
	a.addSent(1, []connectapi.Mark{
		{Partition: "p", Offset: "1"},
		{Transaction: connectapi.BeginMark},
		{Partition: "queue", Offset: "a", AckOnly: true},
	})
	a.addSent(2, []connectapi.Mark{
		{Partition: "q", Offset: "1"},
		{Partition: "p", Offset: "2"},
		{Partition: "queue", Offset: "b", AckOnly: true},
	})
	a.addSent(3, []connectapi.Mark{{Partition: "p", Offset: "3"}})

	a.setDurable(2)
	positions, id, _ := a.takeDurable()

	want := []connectapi.Position{
		{Partition: "p", Offset: "2"},
		{Partition: "queue", Offset: "a"},
		{Partition: "q", Offset: "1"},
		{Partition: "queue", Offset: "b"},
	}
	if id != 2 || !reflect.DeepEqual(positions, want) {
		t.Errorf("up to batch %d the positions are %v, want %v", id, positions, want)
	}

	a.setDurable(1) // the worker repeats itself
	if positions, id, _ := a.takeDurable(); len(positions) > 0 || id != 2 {
		t.Errorf("afterwards they are %v up to batch %d", positions, id)
	}
}

func TestDeliveredWaitsUntilTheTaskWasTold(t *testing.T) {
	var a ackTracker
	a.init()
	delivered := a.delivered(2)

	a.setDurable(2)
	a.setDelivered(1)
	select {
	case <-delivered:
		t.Fatal("the channel is closed before the task was told about batch 2")
	default:
	}

	a.setDelivered(2)
	select {
	case <-delivered:
	default:
		t.Error("the channel is still open")
	}
}

//tier:race Its goroutines share state.
