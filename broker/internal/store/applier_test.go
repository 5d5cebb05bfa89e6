package store

import "testing"

func TestIndexBatchOfFewLargeFramesIsFull(t *testing.T) {
	s := start(t, t.TempDir(), Options{})
	defer stop(t, s)
	a := newApplier(s)
	defer a.indexBatch().Close()
	wasFull := a.isBatchFull()

	if err := a.indexBatch().Set([]byte("key"), make([]byte, maxIndexBatchBytes)); err != nil {
		t.Fatal(err)
	}

	if wasFull || !a.isBatchFull() {
		t.Errorf("the empty batch is full: %v; the large one: %v", wasFull, a.isBatchFull())
	}
}
