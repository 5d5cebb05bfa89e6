package kafka

import "testing"

func TestFetchGetsAFractionOfTheFreeMemory(t *testing.T) {
	b := fetchBudget{size: 8 << 20, minimum: 64 << 10}
	if n := b.reserve(100 << 20); n != 1<<20 {
		t.Errorf("the first large response got %d bytes", n)
	}
	if n := b.reserve(1000); n != 1000 {
		t.Errorf("a small response got %d bytes of 1000", n)
	}

	b.adjust(1<<20, 10)
	b.release(1000)
	if b.inUse() != 10 {
		t.Errorf("%d bytes are in use, want 10", b.inUse())
	}
}

func TestFetchAlwaysGetsTheMinimum(t *testing.T) {
	b := fetchBudget{size: 8 << 20, minimum: 64 << 10}
	const fetches = 200
	for range fetches { // none releases its memory
		if n := b.reserve(100 << 20); n < b.minimum {
			t.Fatalf("a response got %d bytes, less than the minimum", n)
		}
	}
	if limit := b.size + fetches*b.minimum; b.inUse() > limit {
		t.Errorf("%d bytes are in use, more than %d", b.inUse(), limit)
	}

	b = fetchBudget{size: 1 << 20, minimum: 64 << 10}
	b.adjust(b.reserve(64<<10), 16<<20) // one batch that is larger than the budget
	if n := b.reserve(1 << 20); n != b.minimum {
		t.Errorf("beside a huge batch a response got %d bytes", n)
	}
}
