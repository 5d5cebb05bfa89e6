package producers

import (
	"errors"
	"fmt"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestFiguresCoverTheLastWindows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tracker Tracker
		for ms := range time.Duration(100) {
			began := time.Now().Add(-(ms + 1) * time.Millisecond)
			tracker.Note(Client{ID: "a"}, Write{Topic: "t", Records: 4, Bytes: 40, Began: began})
		}
		tracker.Note(Client{ID: "a"}, Write{Topic: "t", Err: errors.New("too large")})

		time.Sleep(40 * time.Second)
		p := tracker.Of("t")[0]
		if p.RecordsPerSecond != 10 || p.BytesPerSecond != 100 || p.Errors != 1 || p.LastError != "too large" {
			t.Errorf("got %+v", p)
		}
		if math.Abs(p.P50-50) > 5 || math.Abs(p.P99-99) > 10 {
			t.Errorf("the percentiles are %v and %v, want 50 and 99 within 10%%", p.P50, p.P99)
		}

		time.Sleep(window)
		if left := tracker.Of("t"); len(left)+tracker.clients > 0 {
			t.Errorf("an idle client stays: %+v", left)
		}
	})
}

func TestFurtherClientsShareARow(t *testing.T) {
	var tracker Tracker
	for i := range maxClientsOfTopic + 7 {
		tracker.Note(Client{ID: fmt.Sprint(i)}, Write{Topic: "t", Err: io.EOF})
	}

	if all := tracker.Of("t"); len(all) != maxClientsOfTopic+1 || all[0].ID != otherClients || all[0].Errors != 7 {
		t.Errorf("got %d rows, first %+v", len(all), all[0])
	}
}
