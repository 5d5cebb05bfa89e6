package maintenance

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestRateLimiterAddsUpSmallPieces(t *testing.T) {
	l := newRateLimiter(1 << 20)

	began := time.Now()
	for range 1000 { // 200 KiB in all
		if err := l.wait(t.Context(), 200); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.wait(t.Context(), 1); err != nil {
		t.Fatal(err)
	}

	if took := time.Since(began); took < 180*time.Millisecond {
		t.Fatalf("it took %v, at this rate it takes 190 ms", took)
	}
}

func TestLargePieceDelaysTheNextOne(t *testing.T) {
	l := newRateLimiter(1 << 20)
	if err := l.wait(t.Context(), 1<<30); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := l.wait(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("the next piece did not wait: %v", err)
	}
}

func TestRateLimiterWithoutLimit(t *testing.T) {
	l := newRateLimiter(-1)
	for range 2 {
		if err := l.wait(t.Context(), 1<<40); err != nil {
			t.Fatal(err)
		}
	}
}
