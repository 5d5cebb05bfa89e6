package elasticsearch

import "testing"

func TestLaneDoesNotKeepChunksThatItHasSent(t *testing.T) {
	l := newLane(&task{set: &settings{Config: Config{BatchSize: 1}}}, 0)
	for range 3 {
		l.add(&item{}, []byte("{}\n"))
	}

	for range 3 {
		if c, _ := l.next(); c == nil {
			t.Fatal("the lane has no chunk")
		}
	}

	for i, c := range l.chunks[:cap(l.chunks)] {
		if c != nil {
			t.Errorf("the lane still refers to chunk %d", i)
		}
	}
}
