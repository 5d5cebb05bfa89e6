package mysql

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyABurstOfDistantVerificationsReadsAhead(t *testing.T) {
	for _, c := range []struct {
		roundTrip, pause time.Duration
		want             int
	}{{20 * time.Millisecond, 0, 2}, {time.Millisecond, 0, 0}, {20 * time.Millisecond, time.Second, 0}} {
		synctest.Test(t, func(t *testing.T) {
			burst, reads := verificationBurst{}, 0
			for range 2 * minBurst {
				time.Sleep(c.pause)
				if burst.note(time.Now(), c.roundTrip) > 0 {
					reads++
				}
			}
			if reads != c.want {
				t.Errorf("%+v: it has read ahead %d times", c, reads)
			}
		})
	}
}

func TestABurstReadsAheadInProportionToItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		burst, tables := verificationBurst{}, 0
		for length := 1; length <= 1000; length++ {
			if tables += burst.note(time.Now(), 20*time.Millisecond); tables > 80*length {
				t.Fatalf("%d verifications may read %d tables ahead", length, tables)
			}
		}
	})
}
